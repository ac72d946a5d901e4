import { spawnSync } from "node:child_process";
import { stripVTControlCharacters } from "node:util";
import { formatStartSummary } from "../../../tools/start";
import { createStepReporter } from "../../../tools/stack/events";

test("npm start ends with the URL, the state of the lab and the next commands", () => {
  const node = { state: "serving" as const, version: "0123456789ab", address: "", details: {} };
  const nodes = [
    { ...node, name: "s1" },
    { ...node, name: "s2" },
    { ...node, name: "api.1" },
  ];
  const model = { stack: "dev", balancers: [{ ...node, name: "ha" }], nodes, problems: [] };
  const lines = formatStartSummary(
    model,
    "http://127.0.0.1:80",
    ["From other computers: …"],
    "",
    [],
    true,
  )
    .split("\n")
    .map(stripVTControlCharacters);
  expect(lines).toEqual([
    "The site is up: http://127.0.0.1:80",
    "From other computers: …",
    "3 of 3 nodes serve version 0123456789ab behind 1 balancer.",
    "",
    "Watch the nodes and the traffic in a browser:",
    "  npx scaling-lab live",
    "Show the state of all nodes:",
    "  npx scaling-lab status",
    "Add a node:",
    "  npx pulumi config set nodeCount 3 && npx pulumi up",
  ]);
  expect(formatStartSummary(model, "", [])).not.toContain("nodeCount");
  expect(formatStartSummary(model, "", [], " --stack second")).toContain(
    "npx scaling-lab status --stack second",
  );
  expect(formatStartSummary(model, "URL", [], "", ["the proxy gate does not run"])).toMatch(
    /^The balancer serves URL, but it is not confirmed that visitors reach it:\n {2}the proxy gate/,
  );
  const problems = [{ text: "The health check returns 400.", command: "fix it" }];
  expect(stripVTControlCharacters(formatStartSummary({ ...model, problems }, "", []))).toContain(
    "balancer.\nThe health check returns 400. Run:\n  fix it\n",
  );
});

test("an update prints one line for each changed container and image, and names its spare nodes", () => {
  const lines: string[] = [];
  const onEvent = createStepReporter((line) => lines.push(line));
  const run = (type: string, op: string, name: string) => {
    const event = { metadata: { type, op, urn: `urn:pulumi:dev::lab::${type}::${name}` } };
    for (const kind of ["resourcePreEvent", "resOutputsEvent"]) onEvent({ [kind]: event } as never);
  };
  const sendInfo = (type: string, message: string, ephemeral = false) => {
    const event = { severity: "info", urn: `urn:${type}::x`, message, ephemeral };
    onEvent({ diagnosticEvent: event } as never);
  };
  sendInfo("lab:index:RollingStep", "<{%reset%}>spare1: starts first<{%reset%}>\n");
  sendInfo("lab:index:RollingStep", "waiting for spare1", true);
  sendInfo("docker:index/image:Image", "#1 DONE");
  run("docker:index/container:Container", "create", "s1");
  run("docker:index/image:Image", "update", "ha");
  run("docker:index/container:Container", "same", "s2");
  run("lab:index:RollingStep", "update", "group1");
  expect(lines).toEqual([
    "spare1: starts first",
    "✓ s1 created (0.0 s)",
    "✓ image ha updated (0.0 s)",
  ]);
});

test.each([
  [["--help"], /^usage: npx scaling-lab start \[OPTIONS\]\n[^]*--verbose [^]*--stack NAME /],
  [["--nosuch"], /Unknown option '--nosuch'/],
])("npm start -- %s deploys nothing", (args, output) => {
  const script = ["tools/pulumi/bin/scaling-lab", "start", ...args];
  const { stdout, stderr, status } = spawnSync(process.execPath, script, { encoding: "utf8" });
  expect(stdout + stderr).toMatch(output);
  expect(status).toBe(args[0] === "--help" ? 0 : 2);
});
