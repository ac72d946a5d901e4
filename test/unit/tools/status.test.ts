import "../../support/mocks/noStackFiles";
import { stripVTControlCharacters } from "node:util";
import status from "../../../tools/status";
import { readModel } from "../../../tools/site/observe";
import { buildSiteModel } from "../../../tools/site/siteModel";
import type { SiteInventory } from "../../../tools/site/inventory";
import type { ServerStatus } from "../../../lib/haproxy/serverStatus";
import type { UpdateReport } from "../../../lib/haproxy/protocol/update";
import { assessUpdate } from "../../../lib/status/update";
import { buildReport } from "../../support/data/updateReport";
import { createContextFor } from "../../support/mocks/commandContext";

jest.mock("../../../tools/site/observe", () => ({ readModel: jest.fn() }));
jest.mock("../../../tools/site/redirectedChecks");

/** Runs `status` for a site without gossip agents. @param checks how each node's server differs from a healthy one */
async function runStatus(checks: Record<string, Partial<ServerStatus>>, report?: UpdateReport) {
  const nodes = Object.keys(checks).map((name) => ({ name, address: "10.0.0.1", port: 8000 }));
  const healthy = { status: "UP", check: "L7OK", checkStatus: "200", checking: false };
  const containers = ["ha", ...Object.keys(checks)].map((name) => ({
    id: name,
    name,
    containerName: `shop-${name}`,
    address: "10.0.0.1",
    role: name === "ha" ? "balancer" : "backend",
    origin: "pulumi",
    state: "running",
    status: "Up 5 minutes",
  }));
  const inventory = { stack: "dev", containers, relays: [] } as unknown as SiteInventory;
  const cluster = {
    declared: nodes.map((node) => ({ ...node, hasAgent: false })),
    healthPaths: { ".api": "/ready" },
    members: [],
    nodes,
    file: nodes,
    servers: nodes.map((node) => ({ ...node, ...healthy, unchangedFor: 0, ...checks[node.name] })),
  };
  const update = assessUpdate(report, {});
  jest.mocked(readModel).mockResolvedValue(buildSiteModel({ ...inventory, cluster, update }));
  const print = jest.spyOn(console, "log").mockImplementation();
  const code = await status.run(
    { details: false, watch: false, json: false },
    [],
    createContextFor(),
  );
  return { code, output: stripVTControlCharacters(String(print.mock.lastCall)) };
}

const TIMED_OUT = { status: "DOWN", check: "L7TOUT", checkStatus: "" };
const LAST_RESORT = "it still gets requests, because no other node is healthy";

test("a healthy site has no problems, and needs no gossip agent", async () => {
  const { code, output } = await runStatus({ s1: {} });
  expect(code).toBe(0);
  expect(output).toMatch(/\nNo problems\. 1 of 1 node serves\.$/);
});

test.each<[string, Record<string, Partial<ServerStatus>>, RegExp]>([
  [
    "400, once for all nodes",
    { s1: { checkStatus: "400" }, s2: { checkStatus: "400" } },
    /GET \/ returns 400 on s1, s2\..*\n {2}npx pulumi config set healthHost NAME --stack dev && /,
  ],
  [
    "400 on a node that fails its check",
    { s1: {}, s2: { status: "DOWN", check: "L7STS", checkStatus: "400" } },
    /returns 400 on s2\..*\n.* healthHost /,
  ],
  [
    "429",
    { s1: { checkStatus: "429" } },
    /returns 429 on s1\..*trust the proxy.* docs\/your-app\.md.*healthInterval.*\n.* healthPath PATH/,
  ],
  [
    "429 from a routed service",
    { s1: {}, "api.1": { checkStatus: "429" } },
    /GET \/ready returns 429 on api\.1\..*\n.* set --path healthPath\.api PATH/,
  ],
])("status names the fix for a rejected health check: %s", async (_, checks, expected) => {
  const { code, output } = await runStatus(checks);
  expect(code).toBe(1);
  expect(output).toMatch(expected);
  expect(output).not.toContain("No problems");
});

test.each<[string, Record<string, Partial<ServerStatus>>, string]>([
  [
    "is busy",
    { s1: TIMED_OUT },
    `1 of 1 node serves.\ns1 is busy: GET / timed out [L7TOUT]; ${LAST_RESORT}.`,
  ],
  [
    "returns an error",
    { s1: { status: "DOWN", check: "L7STS", checkStatus: "503" } },
    `1 of 1 node serves.\ns1 is failing: GET / returned 503 [L7STS]; ${LAST_RESORT}.`,
  ],
  [
    "is busy beside a healthy node of another service",
    { s1: {}, "api.1": TIMED_OUT },
    "2 of 2 nodes serve.\napi.1 is busy",
  ],
  [
    "hangs beside a healthy node",
    { s1: TIMED_OUT, s2: { status: "UP 1/2" } },
    "1 of 2 nodes serve.\ns1 is failing: GET / timed out [L7TOUT].",
  ],
  [
    "accepts no connections",
    { s1: { status: "DOWN", check: "L4CON" } },
    "0 of 1 node serves.\ns1 is failing: no connection to 10.0.0.1:8000 [L4CON].",
  ],
])("status says whether a node gets requests if it %s", async (_, checks, expected) => {
  const { code, output } = await runStatus(checks);
  expect(code).toBe(1);
  expect(output).toContain(expected);
});

test("during an update, status names its step and advises no second one", async () => {
  const report = buildReport({ steps: ["preparing", "finishing"], work: { s2: "starting" } });
  const { code, output } = await runStatus(
    { s1: {}, s2: { status: "DOWN", check: "INI" } },
    report,
  );
  expect(output).toContain(
    "An update is running: checking the site.\n\nNo problems. 1 of 2 nodes serve.",
  );
  expect(output).not.toMatch(/pulumi up|Run:/);
  expect(code).toBe(0);
});

test("a rejected release is shown with its reason as text, and is no problem of the site", async () => {
  const failure = {
    kind: "rejected",
    step: "starting",
    reason: "it crashes\n\x1b[2Jboom",
  } as const;
  const report = buildReport({
    steps: ["starting", "restoring"],
    rollout: { service: "", order: "start-first" },
    outdated: { "": ["s1"] },
    failure,
    endedAt: Date.now(),
  });
  const { code, output } = await runStatus({ s1: {} }, report);
  expect(output).toMatch(
    /rejected in the step "Start spare nodes"\.\n.*\n {2}it crashes\n {2}\?\[2Jboom\nServing now: s1 \(previous version/,
  );
  expect(code).toBe(0);
});
