/**
 * What Pulumi stores and shows of the secrets of each kind of site, first with a release that left some in plain text. The
 * CLI is real, and the plugins only simulate their resources, as for `review`.
 */
import { execFileSync } from "node:child_process";
import { appendFileSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import type { Key } from "../../../../lib/settings/labConfig";
import { SETTINGS } from "../../../../lib/settings/settings";
import { LabCheckout } from "../../../support/lab/checkout";
import { asReleased } from "../../../support/releases/release";
import {
  COMPOSE_ENV,
  COMPOSE_FILE,
  COMPOSE_MARKERS,
  configureMarkers,
  findMarkers,
  listFilesWithMarkers,
  markerOf,
  SECRET_KEYS,
} from "../../../support/data/secrets";

/** The last release that stored `appEnv` and the arguments of a component in plain text. */
const RELEASE = "4a6a03d8";

// See lib/engine/pretend.ts.
process.env.SCALING_LAB_PRETEND = "true";

const STACK_KEYS: Key[] = [...SECRET_KEYS, "appEnv"];
const ENGINE_KEYS = STACK_KEYS.filter((key) => SETTINGS[key].owner !== "swarm");
const NAMES = [...STACK_KEYS, ...COMPOSE_MARKERS, "secrets"];

const FILES = {
  "plain/Dockerfile": "FROM debian:trixie-slim\n",
  "shop/Dockerfile": "FROM debian:trixie-slim\n",
  "shop/compose.yaml": COMPOSE_FILE,
  "shop/.env": COMPOSE_ENV,
};

const PROGRAM = `import * as pulumi from "@pulumi/pulumi";
import { Lab, LoadBalancedSite } from "./sdk/sites";
const settings = { statsPassword: pulumi.output("${markerOf("statsPassword")}") };
new Lab("course", { httpPort: 8081, settings });
new LoadBalancedSite("shop", {
  image: "shop:1",
  environment: { PASSWORD: pulumi.secret("${markerOf("environment")}") },
  secrets: { password: "${markerOf("secrets")}" },
  settings,
});
`;

interface Kind {
  settings?: Record<string, string>;
  /** The settings that get a marker. */
  keys: Key[];
  /** Runs instead of index.ts. */
  program?: string;
  /** The markers that the release leaves in the state. */
  leaked: string[];
}

const KINDS: Record<string, Kind> = {
  lab: { keys: ENGINE_KEYS.filter((key) => !SETTINGS[key].owner), leaked: ["appEnv"] },
  Dockerfile: { settings: { app: "plain" }, keys: ENGINE_KEYS, leaked: ["appEnv"] },
  "compose file": {
    settings: { app: "shop/compose.yaml", appService: "web" },
    keys: ENGINE_KEYS,
    leaked: [],
  },
  Swarm: {
    settings: {
      orchestrator: "swarm",
      nodePorts: "0",
      registry: "registry.test:5000",
      registryUser: "someone",
    },
    keys: STACK_KEYS.filter((key) => !["alertUrl", "sitePassword"].includes(key)),
    leaked: ["appEnv"],
  },
  components: { keys: [], program: PROGRAM, leaked: ["statsPassword", "secrets"] },
};

let lab: LabCheckout;
beforeEach(async () => {
  lab = await LabCheckout.create("e2e-oldsecrets");
  for (const [file, text] of Object.entries(FILES)) {
    mkdirSync(dirname(join(lab.folder, file)), { recursive: true });
    writeFileSync(join(lab.folder, file), text);
  }
});
afterEach(() => lab.remove());

const simulate = (checkout: LabCheckout, command: string): Promise<string> =>
  checkout.succeed(...command.split(" "), "--stack", lab.stack);

test.each(Object.entries(KINDS))("%s", async (_kind, { settings = {}, keys, program, leaked }) => {
  const released = asReleased(lab, RELEASE);
  for (const checkout of [lab, released]) {
    // The official Docker provider cannot simulate.
    checkout.edit("Pulumi.yaml", "./plugins/docker-auto", "./plugins/docker");
    if (!program) continue;
    checkout.edit("Pulumi.yaml", "main: index.ts", "main: sites.ts");
    writeFileSync(join(checkout.folder, "sites.ts"), program);
  }
  for (const [key, value] of Object.entries(settings)) {
    await lab.configure(key, key === "app" ? join(lab.folder, value) : value);
  }
  if (keys.length > 0) {
    // The first secret creates the passphrase.
    await lab.configureSecret("statsPassword", markerOf("statsPassword"));
    await configureMarkers(lab, keys);
  }
  await simulate(released, "up --yes --skip-preview");
  expect(findMarkers(await simulate(lab, "stack export"), NAMES)).toEqual(leaked);

  const update = await simulate(lab, "up --yes --skip-preview");
  expect(findMarkers(update + (await simulate(lab, "stack export")), NAMES)).toEqual([]);
  // The nodes have no diff, so Pulumi has carried their old outputs over.
  expect(update).not.toMatch(/:(Container|ComposeNode|SwarmService) (shop-|course-)?s\d/);
  // CHANGELOG.md names these folders.
  const folders = listFilesWithMarkers(lab, NAMES).map((file) => file.split("/")[0]);
  expect([...new Set(folders)]).toEqual(leaked.length > 0 ? ["backups", "history"] : []);

  for (const format of ["--diff", "--json"]) {
    const preview = await simulate(lab, `preview ${format} --show-sames`);
    expect(findMarkers(preview, NAMES)).toEqual([]);
  }
});

test("review accepts every secret setting, and shows no secret of a compose file", async () => {
  const git = (...args: string[]) => {
    const author = ["-c", "user.name=test", "-c", "user.email=test@example.com"];
    execFileSync("git", [...author, ...args], { cwd: lab.folder });
  };
  const secret = { secure: "v1:a:b" };
  const settings = [
    ["app", "shop/compose.yaml"],
    ["appService", "web"],
    ...ENGINE_KEYS.map((key) => [key, SETTINGS[key].type === "object" ? { A: secret } : secret]),
  ] as [string, unknown][];
  const config = Object.fromEntries(
    settings.map(([key, value]) => [`dynamic-scaling-lab:${key}`, value]),
  );
  appendFileSync(join(lab.folder, "Pulumi.dev.yaml"), `config: ${JSON.stringify(config)}\n`);
  git("init", "--quiet");
  git("add", "--all");
  git("add", "--force", "shop/.env");
  git("commit", "--quiet", "--message=shop");
  for (const file of ["shop/compose.yaml", "shop/.env"]) lab.edit(file, /marker-/g, "new-marker-");

  const { code, output } = await lab.shell("node tools/pulumi/bin/scaling-lab review HEAD");
  expect(output).toContain("Replaces s1");
  expect(findMarkers(output, NAMES)).toEqual([]);
  expect(code).toBe(1);
});
