/**
 * Released sites are taken over unchanged as long as the program registers the same resources: types, names, parents,
 * inputs and options. If a digest differs, this shows what has changed. Run it in both versions, and compare the files:
 * `RECORD=FOLDER npx jest --selectProjects=unit --runTestsByPath test/unit/registered.test.ts`
 */
import { createHash } from "node:crypto";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { runProgram, type Found } from "../support/program";
import { planContainer } from "../../lib/plan/topology";
import { DEFAULTS, type LabConfig } from "../../lib/settings/labConfig";
import { makeCertificate } from "../support/certificate";
import { LAB, SWARM_LAB } from "../support/labConfig";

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

const all = {
  appSecrets: { database: "secret" },
  centralLogs: true,
  tlsCertificate: makeCertificate(),
};
const shop = { ...LAB, app: join(FOLDER, "shop/compose.yaml"), appPort: 80 };
const routed = { ...shop, routes: { api: "/api" } };
const isPublic = { domain: "shop.example.com", sharePorts: true };
const earlier = { image: "sha256:old", hasAgent: false, port: 80 };
const rollback = { ...earlier, health: { path: "/", status: "100-499" } };

/** Each has the digest of what it registers. Change one only if an issue asks for the change. */
const CONFIGS: Record<string, [config: LabConfig, digest: string]> = {
  default: [{ ...DEFAULTS, stack: "dev" }, "fea7652c07f4"],
  lab: [LAB, "7777c39fb9ad"],
  "lab with logs and passwords": [
    { ...LAB, ...all, nodeCount: 5, statsPassword: "of the statistics" },
    "14947af4052d",
  ],
  "public site": [{ ...LAB, ...isPublic, alertUrl: "https://example.com/hook" }, "60b0a8f6c760"],
  Dockerfile: [
    { ...LAB, app: join(FOLDER, "own"), appSecrets: { database: "secret" } },
    "f3ad984667c3",
  ],
  "Dockerfile on the base image": [
    { ...LAB, app: join(FOLDER, "based"), centralLogs: true },
    "43818f2df7f3",
  ],
  "compose file": [shop, "39d65e6b3be7"],
  routes: [routed, "d158df036ff5"],
  "public site with routes": [
    { ...routed, ...isPublic, centralLogs: true, nodeCount: 5 },
    "cd4174b7a8f4",
  ],
  "after a rollback": [{ ...shop, rollback }, "e80ee89b5a79"],
  Swarm: [SWARM_LAB, "364c7be64ddd"],
  "Swarm with logs and secrets": [{ ...SWARM_LAB, ...all }, "41667e76072b"],
};

/** What the checks can find on the machine. */
const FINDINGS: Record<string, Found> = {
  nothing: find([]),
  "a part": {
    ...find(["1"], ["spare1"], { left: ["spare2"] }),
    site: {
      ...{ stopped: ["db", "worker"], outdated: ["db"], unrecorded: ["s1"], leavesEntrance: true },
      ...{ waiting: { s1: "x-s1" }, surplus: { s9: "x-s9", "api.9": "x-api.9" } },
    },
  },
  "no room for spare nodes": find(["1", "2"], [], { warning: "no room" }),
  "former containers": find(["1", "2"], ["spare1"], {}, ["old-web-1"]),
};

/** @param numbers of the nodes that run */
function find(numbers: string[], spares: string[] = [], more = {}, former: string[] = []): Found {
  return {
    nodes: ({ config, nodes }) => ({
      running: new Set(numbers.map((it) => nodes[0].name.replace(/\d+$/, it))),
      former,
      spares: {
        nodes: spares.map((name) => ({
          ...planContainer(config, name, "backend"),
          address: "10.20.30.200",
        })),
        left: [],
        ...more,
      },
    }),
  };
}

test.each(Object.entries(CONFIGS))(
  "%s: registers what it did before",
  async (name, [config, digest]) => {
    const record: Record<string, unknown> = {};
    for (const [found, it] of Object.entries(FINDINGS)) {
      const { registered, outputs } = await runProgram(config, it);
      const byName = registered.map((resource) => [`${resource.type} ${resource.name}`, resource]);
      record[found] = { registered: Object.fromEntries(byName) as object, outputs };
    }
    const text = JSON.stringify(record, unify, 1)
      .replaceAll(FOLDER, "FOLDER")
      .replaceAll(process.cwd(), "CHECKOUT")
      .replace(/-(tls|declaration)-[0-9a-f]+/g, "-$1-DIGEST");
    const { RECORD } = process.env;
    if (RECORD) writeFileSync(join(RECORD, `${name}.json`), text);
    expect(createHash("sha256").update(text).digest("hex").slice(0, 12)).toBe(digest);
  },
);

const DECLARATION = Buffer.from('{"template":').toString("base64");

/** Leaves out what differs in each run, and haproxy.cfg, which has tests of its own. The order of the keys means nothing. */
function unify(key: string, value: unknown): unknown {
  if (key === "text" || key === "template") return undefined;
  // This input came later, and changes no resource.
  if (key === "__compareSeconds") return undefined;
  // A newer container with the shared ports has another number, but is the same resource.
  if (key === "version") return 1;
  // On a Swarm, the file is a part of this text.
  if (typeof value === "string" && value.startsWith(DECLARATION)) return "DECLARATION";
  if (typeof value === "string" && /^(-----BEGIN|LS0tLS1CRUdJTi)/.test(value)) return "CERTIFICATE";
  if (typeof value !== "object" || value === null || Array.isArray(value)) return value;
  return Object.fromEntries(Object.entries(value).sort(([a], [b]) => (a < b ? -1 : 1)));
}
