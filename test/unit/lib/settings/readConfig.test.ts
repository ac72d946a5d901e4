import { LAB, SWARM_LAB } from "../../../support/data/labConfig";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as pulumi from "@pulumi/pulumi";
import { parse } from "yaml";
import { PER_SERVICE_KEYS } from "../../../../lib/settings/serviceSettings";
import { listExplicitKeys } from "../../../../lib/settings/configKeys";
import {
  validateLabConfig,
  listConfigWarnings,
  readConfig,
} from "../../../../lib/settings/readConfig";
import { DEFAULTS, type LabConfig } from "../../../../lib/settings/labConfig";
import { SETTINGS } from "../../../../lib/settings/settings";
import { fc } from "../../../support/data/random";

const defaults: LabConfig = { stack: "dev", ...DEFAULTS };

/** Sets these keys of the stack, as the CLI passes them to the program. */
function setKeys(values: object, secrets: string[] = []): void {
  const entries = Object.entries(values).map(([key, value]: [string, unknown]) => [
    `project:${key}`,
    typeof value === "string" ? value : JSON.stringify(value),
  ]);
  const others = { "docker:host": "another provider's" };
  pulumi.runtime.setAllConfig({ ...(Object.fromEntries(entries) as object), ...others }, secrets);
}

test("Pulumi.yaml has the defaults, so `npx pulumi config` lists every key", () => {
  const { config } = parse(readFileSync("Pulumi.yaml", "utf8")) as { config: object };
  const simple = Object.entries(SETTINGS).filter(([, { type }]) => type !== "object");
  expect(config).toEqual(
    Object.fromEntries(simple.map(([key, setting]) => [key, setting.default])),
  );
});

/** The error message for a configuration, without the first line. */
function problemsOf(config: LabConfig): string {
  try {
    validateLabConfig(config);
  } catch (error) {
    expect(pulumi.RunError.isInstance(error)).toBe(true);
    const [first, ...problems] = (error as Error).message.split("\n  ");
    expect(first).toBe("nothing was changed, because");
    return problems.join("\n  ");
  }
  throw new Error("the configuration was accepted");
}

test("the defaults are valid", () => {
  expect(validateLabConfig(defaults)).toBe(defaults);
});

test.each(["", "a", "lab-", "lab.", "my_lab__", "a--b", "1"])(
  "namePrefix %j is allowed",
  (namePrefix) => {
    expect(validateLabConfig({ ...defaults, namePrefix })).toMatchObject({ namePrefix });
  },
);

test("keys that the stack does not set get their defaults", () => {
  const warn = jest.spyOn(pulumi.log, "warn").mockResolvedValue();
  setKeys({ nodeCount: 3, appEnv: { DEBUG: true, LIMIT: 5, NAME: "x" }, centralLogs: "true" });
  expect(readConfig()).toEqual({
    ...DEFAULTS,
    stack: pulumi.getStack(),
    nodeCount: 3,
    appEnv: { DEBUG: "true", LIMIT: "5", NAME: "x" },
    centralLogs: true,
    services: {},
    set: new Set(),
    encrypted: new Set(),
  });
  expect(warn.mock.calls).toEqual([[expect.stringMatching(/^appEnv\.LIMIT: .* stored a number/)]]);
  warn.mockRestore();
});

describe("a key counts as set", () => {
  const originalCwd = process.cwd();
  beforeEach(() => process.chdir(mkdtempSync(join(tmpdir(), "project-"))));
  afterEach(() => {
    const folder = process.cwd();
    process.chdir(originalCwd);
    rmSync(folder, { recursive: true });
  });

  test.each([
    ["config:\n  shop:appPort: 3000\n", true],
    ['config:\n    "shop:appPort": 3000\n', true],
    ["config:\n  # shop:appPort: 3000\n  shop:nodeMemory: 512\n", false],
    ["config:\n  appPort: 3000\n", true],
    ["config:\n  my:appPort: 3000\n", false],
    [undefined, false],
  ])("in a clone if the stack's file has it: %j", (text, expected) => {
    if (text) writeFileSync("Pulumi.dev.yaml", text);
    expect(listExplicitKeys(["appPort", "nodeMemory"], "shop:", "dev", true).has("appPort")).toBe(
      expected,
    );
  });

  test("in a user's project, even without a stack file", () => {
    setKeys({ publishAddress: "127.0.0.1", domain: "shop.test" });
    expect(readConfig()).toMatchObject({ publishAddress: "127.0.0.1", httpPort: 80 });
    setKeys({ domain: "shop.test" });
    expect(readConfig()).toMatchObject({ publishAddress: "0.0.0.0", httpPort: 80 });
  });

  test.each([
    [{}, 9999, 4000],
    [{ hstsDays: 1 }, 9999, 4000],
    [{ app: "." }, 0, 0],
    [{ app: ".", adminPort: 9999 }, 9999, 0],
    [{ app: ".", nodePorts: 4000 }, 0, 4000],
    [{ app: ".", adminPort: 9000, nodePorts: 5000 }, 9000, 5000],
    [{ app: ".", httpPort: 4000 }, 0, 0],
  ])("so %j gives adminPort %d and nodePorts %d", (keys, adminPort, nodePorts) => {
    setKeys(keys);
    expect(readConfig()).toMatchObject({ adminPort, nodePorts, statsPort: 1936 });
  });

  const VALUES: Record<(typeof PER_SERVICE_KEYS)[number], unknown> = {
    appPort: 9000,
    appEnv: { A: "b" },
    appSecrets: { a: "b" },
    nodeMemory: 64,
    updateOrder: "stop-first",
    healthPath: "/x",
    healthHost: "x",
    healthProtocol: "https",
    healthInterval: 7,
    healthTimeout: 8,
  };

  test.each(PER_SERVICE_KEYS)("%s of one service changes no other service", (key) => {
    const setting = { [key]: VALUES[key] };
    const read = (values: object) => {
      setKeys({ appService: "web", routes: { api: "/api" }, ...values }, ["project:appSecrets"]);
      const { services, set, ...web } = readConfig();
      // A variable or a secret of one service does not hide the other services' values.
      const isText = SETTINGS[key].type !== "object";
      return { web: { ...web, isSet: isText && set!.has(key) }, api: services!.api };
    };
    const { web } = read({});
    expect(read({ [key]: { api: VALUES[key] } })).toEqual({ web, api: setting });
    expect(read(setting)).toEqual({
      web: { ...web, ...setting, isSet: SETTINGS[key].type !== "object" },
      api: {},
    });
  });
});

test.each<[object, string]>([
  [{ nodeCount: "three" }, 'nodeCount: got "three", expected a number of nodes that'],
  [{ httpPort: "" }, 'httpPort: got "", expected a port from 1 to 65535'],
  [{ centralLogs: "yes" }, 'centralLogs: got "yes", expected true or false'],
  [
    { appEnv: "blue" },
    'appEnv: got "blue", expected names with values; set one with: npx pulumi config set --path appEnv.NAME VALUE',
  ],
  [{ appEnv: { "1ST": "x" } }, 'appEnv: got {"1ST":"x"}, expected names of letters, digits and _'],
  [
    { appSecrets: { key: "hidden" } },
    'appSecrets: got ["key"], expected a secret; set one with: npx pulumi config set --secret --path appSecrets.NAME VALUE',
  ],
])("%j is refused when it is read", (values, problem) => {
  setKeys(values);
  expect(readConfig).toThrow(`nothing was changed, because\n  ${problem}`);
});

test.each<Partial<LabConfig>>([
  ...[0, -1, 213, 2.5].map((nodeCount) => ({ nodeCount })),
  ...["192.168.42.5/24", "127.0.0.0/24", "10.0.0.0/27"].map((subnet) => ({ subnet })),
  ...["a b", "a..b", "a".repeat(100)].map((namePrefix) => ({ namePrefix })),
  { stack: "-x" },
  { publishAddress: "localhost" },
  { adminAddress: "" },
  // Invalid ports, and ports that another key already has.
  { httpPort: 0 },
  { adminPort: 65536 },
  { statsPort: 80 },
  { httpPort: 4001 },
  { nodePorts: 65535 },
  { nodePorts: -1 },
  { serverTimeout: 99 },
  { rollingSteps: 11 },
  { readyTimeout: 0 },
])("%j is refused, and the error message names only this key", (change) => {
  const [[key, value]] = Object.entries(change);
  const shown = JSON.stringify(value).slice(0, 80);
  const problem = problemsOf({ ...defaults, ...change });
  expect(problem.startsWith(`${key}: got ${shown}`)).toBe(true);
  expect(problem).toMatch(/, expected .+$/);
});

test.each(["1234567", "x".repeat(73), "pässword", "pass\nword"])(
  "neither the statistics nor the site can have the password %j, which the error message does not show",
  (password) => {
    for (const key of ["statsPassword", "sitePassword"]) {
      expect(problemsOf({ ...defaults, [key]: password })).toBe(
        `${key}: got "[${password.length} characters]", expected 8 to 72 printable ASCII ` +
          `characters; set it with: npx pulumi config set --secret ${key}`,
      );
    }
  },
);

test("if others can open the statistics, they need a password", () => {
  expect(problemsOf({ ...defaults, adminAddress: "0.0.0.0" })).toMatch(
    /^statsPassword: .* because adminAddress 0\.0\.0\.0 is not a loopback address; set it with: /,
  );
});

test("one error message lists all problems", () => {
  expect(problemsOf({ ...defaults, nodeCount: -1, httpPort: 0, readyTimeout: Infinity })).toBe(
    "nodeCount: got -1, expected a number of nodes that 192.168.42.0/24 holds, from 1 to 212\n" +
      "  httpPort: got 0, expected a port from 1 to 65535\n" +
      "  readyTimeout: got Infinity, expected seconds from 1 to 3600",
  );
});

test.each<[Partial<LabConfig>, RegExp | undefined]>([
  [{}, undefined],
  [{ subnet: "10.1.2.0/24", adminAddress: "127.0.0.2" }, undefined],
  [{ subnet: "172.31.240.0/20" }, undefined],
  [{ statsPassword: "~".repeat(72) }, undefined],
  [{ subnet: "100.127.0.0/20" }, undefined],
  [
    { subnet: "8.8.8.0/24" },
    /^subnet: 8\.8\.8\.0\/24 is public: .* a private one is in 10\.0\.0\.0\/8/,
  ],
  [{ publishAddress: "0.0.0.0" }, /^nodePorts: everyone .* config set nodePorts 0 --stack dev$/],
  [{ publishAddress: "0.0.0.0", nodePorts: 0 }, undefined],
  [{ subnet: "172.32.0.0/20" }, /^subnet: 172\.32\.0\.0\/20 is public/],
  [
    { adminAddress: "0.0.0.0", statsPassword: "12345678" },
    /^adminAddress: 0\.0\.0\.0 lets every node .* npx pulumi config rm adminAddress$/,
  ],
  [{ adminAddress: "0.0.0.0", statsPassword: "12345678", adminPort: 0 }, undefined],
])("%j is allowed, with a warning if it is probably a mistake", (change, warning) => {
  const warnings = listConfigWarnings(validateLabConfig({ ...defaults, ...change }));
  expect(warnings).toEqual(warning ? [expect.stringMatching(warning)] : []);
});

test("with nodePorts 0, httpPort can be a port that nodes would otherwise use", () => {
  expect(validateLabConfig({ ...defaults, nodePorts: 0, httpPort: 4001 })).toMatchObject({
    httpPort: 4001,
  });
});

/** Config values as text, as the CLI passes them to the program. Some are almost valid. */
const text = fc.oneof(
  fc.constantFrom(
    "",
    " ",
    "0",
    "-1",
    "1",
    "80",
    "1e400",
    "-0",
    "NaN",
    "0x10",
    "1e3",
    "true",
    "null",
  ),
  fc.constantFrom(
    "10.0.0.0/24",
    "10.0.0.0/99",
    "999.0.0.0/24",
    "0.0.0.0",
    "[]",
    "{}",
    "a\nb",
    "__proto__",
  ),
  fc.integer().map(String),
  fc.double().map(String),
  fc.boolean().map(String),
  fc.ipV4(),
  fc.ipV4Extended().chain((ip) => fc.nat(40).map((prefix) => `${ip}/${prefix}`)),
  fc.string({ unit: "binary" }),
  fc.nat(20_000).map((length) => "x".repeat(length)),
);

test("every value is accepted, or refused with a message that says what is expected", async () => {
  await fc.assert(
    fc.property(fc.dictionary(fc.constantFrom(...Object.keys(DEFAULTS)), text), (change) => {
      setKeys(change);
      try {
        const config = readConfig();
        expect(config.nodeCount).toBeGreaterThan(0);
      } catch (error) {
        if (!pulumi.RunError.isInstance(error)) throw error;
        for (const problem of error.message.split("\n").slice(1)) {
          expect(problem).toMatch(/^ {2}\w+: got .+, expected .+/s);
        }
      }
    }),
    { numRuns: 2000 },
  );
});

test("a password in plain text is refused, and the error message does not show it", () => {
  setKeys({ statsPassword: "correct horse" });
  expect(readConfig).toThrow(
    new Error(
      'nothing was changed, because\n  statsPassword: got "[13 characters]", expected a secret; ' +
        "set it with: npx pulumi config set --secret statsPassword",
    ),
  );
  setKeys({ routes: { api: "/api" }, appSecrets: { api: { token: "correct horse" } } });
  expect(readConfig).toThrow(
    /appSecrets.api: got \["token"], .* config set --secret --path appSecrets.api.NAME VALUE$/,
  );
  setKeys({ statsPassword: "correct horse" }, ["project:statsPassword"]);
  expect(readConfig()).toMatchObject({ statsPassword: "correct horse" });
});

describe("keys that do not exist", () => {
  test.each([
    ["routes.api", "--path routes.api VALUE"],
    ["appSecrets.api.token", "--secret --path appSecrets.api.token VALUE"],
  ])("%s needs --path", (key, options) => {
    setKeys({ [key]: "/api" });
    expect(readConfig).toThrow(
      `to correct it: npx pulumi config rm ${key} && npx pulumi config set ${options}`,
    );
  });

  test.each([
    ["nodecount", "nodeCount"],
    ["drainTimout", "drainTimeout"],
    ["Placement", "placement"],
    ["memory", "nodeMemory"],
    ["replicas", "nodeCount"],
    ["environment", "appEnv"],
  ])("%s is refused, and the message names %s", (key, closest) => {
    setKeys({ [key]: "3" });
    expect(readConfig).toThrow(
      `nothing was changed, because\n  ${key}: unknown key, the closest one is ${closest}; ` +
        `to remove it: npx pulumi config rm ${key}\n  A key for your own code needs another namespace: ` +
        `npx pulumi config set my:${key} VALUE, and read it with new pulumi.Config("my").get("${key}").\n  ` +
        'For all keys, read "Settings" in docs/reference.md',
    );
  });
});

test("for a Swarm, the error message lists every invalid key", () => {
  expect(validateLabConfig(SWARM_LAB)).toBe(SWARM_LAB);
  const bad = {
    ...SWARM_LAB,
    statsPassword: "",
    nodePorts: 5000,
    registry: "http://registry.test/",
    registryUser: "",
    registryPassword: "",
    placement: "everywhere",
    publishMode: "mesh" as LabConfig["publishMode"],
  };
  const refused = problemsOf(bad).matchAll(/^ *(\w+): got .*, expected /gm);
  expect([...refused].map(([, key]) => key).sort()).toEqual(
    Object.keys(bad)
      .filter((key) => bad[key as keyof LabConfig] !== SWARM_LAB[key as keyof LabConfig])
      .sort(),
  );
  // A Swarm does not use adminAddress, so there is no warning.
  expect(listConfigWarnings({ ...SWARM_LAB, adminAddress: "0.0.0.0" })).toEqual([]);
  const { nodePorts } = DEFAULTS;
  expect(listConfigWarnings({ ...SWARM_LAB, nodePorts })).toEqual([]);
  expect(listConfigWarnings({ ...SWARM_LAB, nodePorts, set: new Set(["nodePorts"]) })).toEqual([
    expect.stringMatching(/^nodePorts: this key has no effect on a Swarm/),
  ]);
  const unknown = { ...LAB, orchestrator: "nomad" as LabConfig["orchestrator"] };
  expect(() => validateLabConfig(unknown)).toThrow(
    'orchestrator: got "nomad", expected one of docker, swarm',
  );
});

const REGISTRIES = ["10.0.0.5:5000", "localhost/team", "ghcr.io/owner", "docker.io/account"];
const SUB_GROUP = "registry.gitlab.com/group/sub-group/my__project";
test.each([...REGISTRIES, SUB_GROUP])("registry %s is allowed", (registry) => {
  expect(validateLabConfig({ ...SWARM_LAB, registry })).toMatchObject({ registry });
});

test.each<Partial<LabConfig>>([
  ...["docker.io", "account", "account/project", "ghcr.io/Owner", "ghcr.io/owner/", "a.b//c"].map(
    (registry) => ({ registry }),
  ),
  { namePrefix: "shop." },
  { namePrefix: "my.shop-" },
])("on a Swarm, %j is refused, because Docker would refuse it later", (change) => {
  const [key] = Object.keys(change);
  expect(() => validateLabConfig({ ...SWARM_LAB, ...change })).toThrow(`because\n  ${key}: got`);
  expect(validateLabConfig({ ...LAB, ...change })).toMatchObject(change);
});

test("a variable without a value is empty", () => {
  setKeys({ appEnv: '{"TITLE":null,"TEXT":"null","DEBUG":false}' });
  expect(readConfig().appEnv).toEqual({ TITLE: "", TEXT: "null", DEBUG: "false" });
});
