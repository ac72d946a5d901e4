/**
 * A deployed site previews without changes as long as the program registers the same resources: types, names, parents,
 * inputs and options. The snapshots record them for each kind of site, so a failure shows what an upgrade would change.
 * After an intended change, update the snapshots with `npm run test:unit -- registered --updateSnapshot`.
 */
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as pulumi from "@pulumi/pulumi";
import { structuredPatch } from "diff";
import { Document, visit } from "yaml";
import { awaitUrl, runProgram, type Found, type Registered } from "../support/mocks/program";
import { planContainer } from "../../lib/plan/topology";
import { DEFAULTS, type LabConfig } from "../../lib/settings/labConfig";
import { isUserResource } from "../../lib/state/userResources";
import { Lab, LoadBalancedSite } from "../../sdk/sites";
import { createTestCertificate } from "../support/data/certificate";
import { LAB, SWARM_LAB } from "../support/data/labConfig";

// The snapshots must not depend on the commit of this checkout.
jest.mock("../../lib/state/commits", () => ({
  CommitReader: class {
    read = async () => undefined;
  },
}));

const CHECKOUT = process.cwd();
const FOLDER = mkdtempSync(join(tmpdir(), "registered-"));
afterAll(() => rmSync(FOLDER, { recursive: true }));

const FILES = {
  "own/Dockerfile": "FROM debian:trixie-slim\nEXPOSE 8000\n",
  "based/Dockerfile": "ARG BASE\nFROM ${BASE}\n",
  "shop/compose.yaml": `services:
  web: { image: web, build: ., ports: ["80"], environment: { A: b }, volumes: ["data:/data"], depends_on: { db: { condition: service_started, restart: true } } }
  api: { image: api, ports: ["8000", "9000:9000"], healthcheck: { test: [CMD, "true"], start_period: 90s } }
  db: { image: db }
  worker: { image: worker, depends_on: [web, api] }
volumes: { data: {} }
`,
};
for (const [file, text] of Object.entries(FILES)) {
  mkdirSync(join(FOLDER, file, ".."), { recursive: true });
  writeFileSync(join(FOLDER, file), text);
}

const logsAndSecrets = {
  appSecrets: { database: "secret" },
  centralLogs: true,
  tlsCertificate: createTestCertificate(),
};
const routes = { api: "/api" };
const isPublic = { domain: "shop.example.com", sharePorts: true };
const health = { path: "/", status: "100-499" };
const rollback = { image: "sha256:old", hasAgent: false, port: 80, health };

/** The snapshots have each kind of site in full, and its variants as their differences from it. */
const KINDS: Record<string, { config: LabConfig; variants: Record<string, Partial<LabConfig>> }> = {
  "default settings": { config: { ...DEFAULTS, stack: "dev" }, variants: {} },
  lab: {
    config: LAB,
    variants: {
      "logs and passwords": { ...logsAndSecrets, nodeCount: 5, statsPassword: "of the statistics" },
      rollback: { rollback: { ...rollback, hasAgent: true } },
      "public site": { ...isPublic, alertUrl: "https://example.com/hook" },
      Dockerfile: { app: join(FOLDER, "own"), appSecrets: { database: "secret" } },
      "Dockerfile on the base image": { app: join(FOLDER, "based"), centralLogs: true },
    },
  },
  "compose file": {
    config: { ...LAB, app: join(FOLDER, "shop/compose.yaml"), appPort: 80 },
    variants: {
      rollback: { rollback },
      routes: { routes },
      "public site with routes": { ...isPublic, routes, centralLogs: true, nodeCount: 5 },
    },
  },
  Swarm: { config: SWARM_LAB, variants: { "logs and secrets": logsAndSecrets } },
};

const COMPONENTS: Record<string, () => Lab | LoadBalancedSite> = {
  Lab: () => new Lab("course", { settings: { centralLogs: true } }),
  LoadBalancedSite: () =>
    new LoadBalancedSite("shop", {
      image: "shop:1",
      domains: ["shop.example.com"],
      environment: { A: "b" },
      secrets: { database: pulumi.secret("secret") },
      volumes: { "/data": "shop-data" },
      networks: ["database"],
      settings: { sharePorts: true, centralLogs: true },
    }),
};

const EMPTY_ENGINE: Found = { nodes: findNodes({}) };

/** What the checks can find on the engine before an update. */
const SITUATIONS: Record<string, Found> = {
  "after an interrupted update": {
    nodes: findNodes({ running: [1], spares: ["spare1"], leftovers: ["spare2"] }),
    site: {
      stopped: ["db", "worker"],
      outdated: ["db"],
      unrecorded: ["s1"],
      leavesSharedProxy: true,
      toRestore: { s1: "x-s1" },
      surplus: { s9: "x-s9", "api.9": "x-api.9" },
    },
  },
  "without room for spare nodes": { nodes: findNodes({ running: [1, 2], warning: "no room" }) },
  "during a migration from Docker Compose": {
    nodes: findNodes({ running: [1, 2], spares: ["spare1"], originals: ["old-web-1"] }),
  },
};

interface Containers {
  /** Numbers of the nodes that run. */
  running?: number[];
  spares?: string[];
  leftovers?: string[];
  originals?: string[];
  warning?: string;
}

function findNodes(containers: Containers): Found["nodes"] {
  const { running = [], spares = [], leftovers = [], originals = [], warning } = containers;
  return ({ config, nodes }) => {
    const names = new Set(running.map((number) => nodes[0].name.replace(/\d+$/, String(number))));
    return {
      running: names,
      nodesWithContainer: names,
      originalContainers: originals,
      spares: {
        nodes: spares.map((name) => ({
          ...planContainer(config, name, "backend"),
          address: "10.20.30.200",
        })),
        leftovers,
        warning,
        ...(running.length > 0 && spares.length === 0 && { inPlace: true }),
      },
    };
  };
}

// Snapshots are plain text, without the quotes and escapes of a string.
expect.addSnapshotSerializer({ test: (value) => typeof value === "string", serialize: String });

describe.each(Object.entries(KINDS))("%s", (_kind, { config, variants }) => {
  test("first deployment", async () => {
    expect(await record(config)).toMatchSnapshot();
  });

  for (const [name, settings] of Object.entries(variants)) {
    test(`first deployment with ${name}`, async () => {
      const variant = await record({ ...config, ...settings });
      expect(formatDifference(await record(config), variant)).toMatchSnapshot();
    });
  }
});

describe.each([
  ["lab", LAB],
  ["compose file with routes", { ...KINDS["compose file"].config, routes }],
  ["Swarm", SWARM_LAB],
])("update of a %s", (_kind, config) => {
  test.each(Object.entries(SITUATIONS))("%s", async (_situation, found) => {
    expect(formatDifference(await record(config), await record(config, found))).toMatchSnapshot();
  });
});

test.each(Object.entries(COMPONENTS))("component %s", async (_name, create) => {
  const program = () => awaitUrl(create());
  expect(await record(LAB, EMPTY_ENGINE, program)).toMatchSnapshot();
});

test.each([
  ["one engine", LAB],
  ["a Swarm", SWARM_LAB],
])("on %s, an edit beside a dangling link changes the inputs of one image", async (_, config) => {
  const app = mkdtempSync(join(FOLDER, "linked-"));
  writeFileSync(join(app, "Dockerfile"), "FROM debian:trixie-slim\n");
  symlinkSync("missing", join(app, ".env"));
  const listImages = async (version: string) => {
    writeFileSync(join(app, "version"), version);
    const { registered } = await runProgram({ ...config, app }, EMPTY_ENGINE);
    const images = registered.filter(({ type }) => type === "docker:index/image:Image");
    return Object.fromEntries(images.map(({ name, inputs }) => [name, inputs]));
  };
  const before = await listImages("1");
  const after = await listImages("2");
  expect(after.webapp).not.toEqual(before.webapp);
  expect({ ...after, webapp: before.webapp }).toEqual(before);
});

/** Runs the program, and formats its resources and outputs as YAML. Short values get one line. */
async function record(config: LabConfig, found = EMPTY_ENGINE, program?: () => Promise<object>) {
  const { registered, outputs } = await runProgram(config, found, program);
  expect(registered.map(toUrn).filter(isUserResource)).toEqual([]);
  const run = { ...Object.fromEntries(registered.map(toEntry)), outputs };
  const options = { sortMapEntries: true, aliasDuplicateObjects: false };
  const document = new Document(run, maskValue, options);
  visit(document, {
    Collection(_key, node) {
      node.flow = JSON.stringify(node).replaceAll(FOLDER, "").replaceAll(CHECKOUT, "").length < 100;
    },
  });
  return document
    .toString({ lineWidth: 0 })
    .replaceAll(FOLDER, "FOLDER")
    .replaceAll(CHECKOUT, "CHECKOUT")
    .replace(/-(tls|declaration)-[0-9a-f]+/g, "-$1-DIGEST");
}

function toUrn({ type, name, options }: Registered): string {
  const parents = (options.parent!.split("::")[2] ?? "").split("$");
  const types = [...parents.filter((parent) => parent.startsWith("lab:")), type];
  return `urn:pulumi:dev::lab::${types.join("$")}::${name}`;
}

/** A resource with its inputs and the options that are set. */
function toEntry({ type, name, inputs, options }: Registered): [string, object] {
  const { aliasesList, customtimeouts, deletebeforereplace, ignorechangesList } = options;
  const all = {
    aliases: aliasesList!.map(({ urn, spec }) => urn || withoutEmpty(spec!)),
    customTimeouts: withoutEmpty(customtimeouts ?? {}),
    deleteBeforeReplace: deletebeforereplace,
    dependsOn: options.dependenciesList!.map(shortenUrn),
    ignoreChanges: ignorechangesList,
    inputs,
    parent: shortenUrn(options.parent!),
  };
  return [`${type} ${name}`, withoutEmpty(all)];
}

function withoutEmpty(values: object): object {
  const isSet = (value: unknown) =>
    typeof value === "object" ? Object.keys(value!).length > 0 : Boolean(value);
  return Object.fromEntries(Object.entries(values).filter(([, value]) => isSet(value)));
}

/** The type and the name of a resource. */
const shortenUrn = (urn: string) => urn.replace(/^.*[:$](\w+)::(.*)$/, "$1 $2");

/** A unified diff without line numbers, in which each hunk begins with the name of its resource. */
function formatDifference(before: string, after: string): string {
  const lines = after.split("\n");
  const { hunks } = structuredPatch("", "", before, after, "", "", { context: 1 });
  return hunks
    .flatMap((hunk) => {
      const resource = lines.slice(0, hunk.newStart).findLast((line) => /^\S/.test(line));
      return [`@@ ${resource}`, ...hunk.lines];
    })
    .join("\n");
}

const DECLARATION = Buffer.from('{"template":').toString("base64");

/** Masks what differs in each run, and haproxy.cfg, whose text has its own snapshots. */
function maskValue(key: unknown, value: unknown): unknown {
  if (key === "text" || key === "template") return "HAPROXY.CFG";
  if (typeof value !== "string") return value;
  // On a Swarm, the template is part of a config object.
  if (value.startsWith(DECLARATION)) return "DECLARATION";
  return /^(-----BEGIN|LS0tLS1CRUdJTi)/.test(value) ? "CERTIFICATE" : value;
}
