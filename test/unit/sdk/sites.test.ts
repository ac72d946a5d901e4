/** What the components for the user's own program declare, with a mocked Pulumi engine. */
import * as pulumi from "@pulumi/pulumi";
import type { LabConfig } from "../../../lib/settings/labConfig";
import { refuse } from "../../../lib/settings/refuseIfAny";
import { nameArguments } from "../../../lib/settings/siteArguments";
import {
  Lab,
  limitToSite,
  LoadBalancedSite,
  refuseTaken,
  type LoadBalancedSiteArgs,
} from "../../../sdk/sites";
import { createTestCertificate } from "../../support/data/certificate";
import { LAB } from "../../support/data/labConfig";

jest.mock("../../../lib/checks/preflight", () => ({
  preflight: () =>
    Promise.resolve({
      backends: [],
      stopped: [],
      toRestore: {},
      surplus: {},
      unrecorded: [],
      generations: {},
    }),
}));

jest.mock("../../../lib/state/readStackState", () => ({
  readStackState: () =>
    Promise.resolve({ resources: [], buildArgs: new Map(), mounts: new Map(), uploads: new Map() }),
}));

jest.mock("../../../lib/engine/connect", () => ({
  connectDocker: () => ({ listContainers: () => Promise.resolve([]) }),
  readPlatform: () => Promise.resolve("linux/amd64"),
}));

type Inputs = Record<string, unknown>;

/** Inputs of the resources that a program registers, by type and name. */
async function run(program: () => pulumi.ComponentResource[]): Promise<Map<string, Inputs>> {
  const seen = new Map<string, Inputs>();
  await pulumi.runtime.setMocks({
    newResource: ({ type, name, inputs, custom }) => {
      const key = `${type}::${name}`;
      if (seen.has(key)) throw new Error(`twice: ${key}`);
      if (custom) seen.set(key, inputs as Inputs);
      const made = { imageId: "sha256:1", repoDigest: "sha256:2", labId: "1f", gossipKey: "key" };
      return { id: `${name}-id`, state: { ...inputs, ...made } as object };
    },
    call: () => ({}),
  });
  await Promise.all(
    program().map((site) => (site as unknown as { getData: () => Promise<unknown> }).getData()),
  );
  await pulumi.runtime.disconnect();
  return seen;
}

const shop = (replicas: number) =>
  new LoadBalancedSite("shop", {
    image: "shop:1",
    port: 8000,
    replicas,
    environment: { DATABASE: pulumi.output(Promise.resolve("10.0.0.7")) },
    networks: ["data"],
    volumes: { "/files": pulumi.output("shop-files") },
    secrets: { key: pulumi.secret("very secret") },
    settings: { statsPassword: pulumi.secret("of the statistics") },
  });

test("one more replica adds one node and one line of haproxy.cfg", async () => {
  const two = await run(() => [shop(2)]);
  const three = await run(() => [shop(3)]);
  const added = [...three.keys()].filter((key) => !two.has(key));
  expect(added).toEqual(["lab:index:ComposeNode::shop-s3"]);
  const linesOf = (all: typeof two) =>
    (all.get("lab:index:HaproxyConfig::shop-haproxy.cfg")!.text as string).split("\n");
  const lines = linesOf(three).filter((line) => !linesOf(two).includes(line));
  expect(lines).toEqual([expect.stringContaining("  server s3 ")]);
});

test("outputs of other resources reach the nodes", async () => {
  const all = await run(() => [shop(1)]);
  expect(all.get("lab:index:ComposeNode::shop-s1")).toMatchObject({
    networks: { data: { name: "data", external: true } },
    volumes: { data0: { name: "shop-files", external: true } },
    configs: { value: { key: { content: "very secret" } } },
    service: {
      image: "sha256:1",
      environment: { DATABASE: "10.0.0.7", PORT: "8000" },
      volumes: [{ type: "volume", source: "data0", target: "/files" }],
      configs: [{ source: "key", target: "/run/secrets/key" }],
    },
  });
});

describe("a component normalizes its settings as a stack does", () => {
  const readConfigInputs = async (args: Partial<LoadBalancedSiteArgs>) => {
    const all = await run(() => [new LoadBalancedSite("shop", { image: "shop:1", ...args })]);
    return all.get("lab:index:HaproxyConfig::shop-haproxy.cfg")!;
  };

  test("the parts of a certificate may have any order", async () => {
    const parts = createTestCertificate().match(/-----BEGIN[^]*?-----END.*\n/g)!;
    const [certificate, key] = parts.sort();
    const settings = { tlsCertificate: pulumi.secret(key + certificate) };
    const { tlsCertificate } = await readConfigInputs({ settings });
    expect(tlsCertificate).toMatchObject({ value: certificate + key });
  });

  test.each<Partial<LoadBalancedSiteArgs>>([
    { domains: ["Shop.example", "bücher.example"] },
    { settings: { domain: "Shop.example, bücher.example" } },
  ])("host names may have any spelling: %j", async (args) => {
    const { text } = await readConfigInputs(args);
    expect(text).toContain("shop.example xn--bcher-kva.example");
  });

  test("an undefined value leaves the default", async () => {
    const settings = { drainTimeout: undefined, statsPassword: undefined };
    expect(await readConfigInputs({ settings })).toEqual(await readConfigInputs({}));
  });
});

describe("a setting that overrides an argument causes a warning without the values", () => {
  async function listWarnings(declare: () => pulumi.ComponentResource): Promise<string[]> {
    const warn = jest.spyOn(pulumi.log, "warn").mockResolvedValue();
    await run(() => [declare()]);
    const warnings = warn.mock.calls.map(([text]) => text);
    warn.mockRestore();
    return warnings;
  }
  const warnFor = (args: Partial<LoadBalancedSiteArgs>) =>
    listWarnings(() => new LoadBalancedSite("shop", { image: "shop:1", ...args }));

  test.each([
    ["nodeCount", "replicas", 1, 3],
    ["appPort", "port", 8000, 9000],
    ["healthPath", "healthPath", pulumi.secret("/token"), "/health"],
    ["domain", "domains", "a.test", ["b.test"]],
    ["httpPort", "httpPort", 8081, 80],
    ["subnet", "subnet", "10.1.2.0/24", "10.1.3.0/24"],
  ])("settings.%s and %s", async (key, argument, setting, given) => {
    expect(await warnFor({ [argument]: given, settings: { [key]: setting } })).toEqual([
      `shop: settings.${key} overrides the argument ${argument}; remove one of them`,
    ]);
  });

  test("in a Lab", async () => {
    const declare = () => new Lab("lab", { nodeCount: 3, settings: { nodeCount: 1 } });
    expect(await listWarnings(declare)).toEqual([expect.stringContaining("argument nodeCount")]);
  });

  test.each<Partial<LoadBalancedSiteArgs>>([
    { settings: { nodeCount: 1, httpPort: 8081 } },
    { replicas: 1, settings: { nodeCount: 1 } },
    { replicas: 1, settings: { nodeCount: undefined } },
    { domains: ["a.test"], settings: { publishAddress: "127.0.0.1" } },
  ])("but %j overrides nothing", async (args) => expect(await warnFor(args)).toEqual([]));
});

test("several sites have names, networks and subnets of their own", async () => {
  const program = () => [
    shop(1),
    new LoadBalancedSite("shop-api", { image: "api:1", httpPort: 8081 }),
    new Lab("lab", { httpPort: 8082 }),
  ];
  const all = await run(program);
  const networks = [...all].filter(([key]) => key.startsWith("docker:index/network:"));
  expect(networks.map(([, { name }]) => name).sort()).toEqual([
    "lab-heig",
    "shop-api-heig",
    "shop-heig",
  ]);
  const subnets = networks.map(([, { ipamConfigs }]) => JSON.stringify(ipamConfigs));
  expect(new Set(subnets).size).toBe(3);
});

test("two sites of one run cannot have the same port or network", () => {
  const settings = { ...LAB, adminPort: 0, nodePorts: 0, statsPort: 0 };
  const declare = (site: string, change: Partial<LabConfig>, run: object) => () =>
    refuseTaken({ ...settings, site, ...change }, run);
  const run = {};
  declare("one", {}, run)();
  expect(declare("two", {}, run)).toThrow(
    "two: httpPort: got 8080, expected a value that the site one does not have\n" +
      '  two: subnet: got "10.20.30.0/24", expected a value that the site one does not have',
  );
  declare("three", { httpPort: 8081, subnet: "10.20.31.0/24" }, run)();
  declare("two", {}, {})();
});

test.each([
  [
    "only port, run: npx pulumi config set appPort 8080",
    "only port, set the argument port to 8080",
  ],
  ["(npx pulumi config set --secret tlsCertificate < FILE)", "argument settings.tlsCertificate)"],
  ["npx pulumi config set --path nodeMemory.api 1024", "settings.nodeMemory.api to 1024"],
  [
    "to keep it: npx pulumi config rm nodePorts --stack dev",
    "it: remove the argument settings.nod",
  ],
  [
    "npx pulumi config set drainTimeout SECONDS",
    "set the argument settings.drainTimeout to SECONDS",
  ],
])("the message %j names an argument of the component", (message, expected) =>
  expect(nameArguments(message)).toContain(expected),
);

test.each([
  [{}, "shop.test hdr x-forwarded-proto https "],
  [{ healthHost: "localhost", healthProtocol: "http" }, "localhost hdr x-forwarded-proto http "],
] as const)(
  "with domains and the settings %j, the health check has the host %s",
  async (settings, headers) => {
    const args = { image: "shop:1", domains: ["shop.test"], settings };
    const declared = await run(() => [new LoadBalancedSite("shop", args)]);
    expect(declared.get("lab:index:HaproxyConfig::shop-haproxy.cfg")!.text).toContain(headers);
  },
);

test("a refusal claims only that this site was not changed", () => {
  let refusal = "";
  try {
    refuse("port 80 is in use");
  } catch (error) {
    refusal = (error as Error).message;
  }
  expect(limitToSite(refusal, "shop")).toBe(
    "the site shop was not changed, because\n  port 80 is in use",
  );
  expect(limitToSite("Docker does not respond", "shop")).toBe("Docker does not respond");
});
