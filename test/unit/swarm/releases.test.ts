/** The order of a release on a Swarm, and when it is given up. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readApp } from "../../../lib/plan/app";
import { validateLabConfig } from "../../../lib/settings/readConfig";
import { planOrder, planSwarm } from "../../../swarm/plan";
import { NodeWatcher } from "../../../swarm/resources/failure";
import type { SwarmSnapshot } from "../../../swarm/resources/waiting";
import { LAB } from "../../support/data/labConfig";

const folder = mkdtempSync(join(tmpdir(), "swarm-order-"));
afterAll(() => rmSync(folder, { recursive: true }));

test.each([
  ["FROM a", "", true, false],
  ["FROM a", "stop-first", false, false],
  ["FROM ${BASE}", "start-first", false, false],
  ["FROM a\nHEALTHCHECK --interval=2s CMD true", "", true, true],
  ["FROM a AS b\nHEALTHCHECK CMD true\nFROM b\nHEALTHCHECK NONE", "", true, false],
  ["FROM a\nHEALTHCHECK CMD true\nFROM b", "", true, false],
])("the order of %j with updateOrder %j", (text, updateOrder, startsFirst, hasHealthcheck) => {
  writeFileSync(join(folder, "Dockerfile"), text);
  const config = { ...LAB, app: folder, updateOrder };
  expect(planOrder(config, readApp(config))).toMatchObject({ startsFirst, hasHealthcheck });
});

test("a compose file and a deployed Compose project are refused, with the way to move them", () => {
  const config = { ...LAB, orchestrator: "swarm" } as const;
  expect(() => validateLabConfig({ ...config, app: "compose.yaml", domain: "a.test" })).toThrow(
    /because\n {2}app: .*From one machine to several.*$/,
  );
  const resources = [{ urn: "", type: "lab:index:ComposeProject" }];
  expect(() => planSwarm(config, { resources })).toThrow(/Compose project.*From one machine/);
});

/** @param crashed one letter for each crashed task that Swarm still lists */
function snapshotOf(crashed: string, hasHaproxy = true): SwarmSnapshot {
  const exited = [...crashed].map((id) => ({
    id,
    isCurrent: true,
    state: "failed",
    error: "exit 1",
  }));
  const tasks = [{ isCurrent: true, isWanted: true, state: "running" }, ...exited];
  const cluster = { servers: hasHaproxy ? [] : undefined };
  return { nodes: { s1: { tasks } }, response: { cluster } } as unknown as SwarmSnapshot;
}

test("the sixth crash of this attempt fails a node, even if Swarm has dropped the first", () => {
  const watcher = new NodeWatcher(Infinity);
  const results = ["abc", "de", "efgh", "i"].map((ids) => watcher.findFailure(snapshotOf(ids), []));
  expect(results).toEqual([undefined, undefined, undefined, "s1 keeps crashing: exit 1"]);
});

test("readyTimeout counts only for the node's own problem, and only while HAProxy runs", () => {
  const watcher = new NodeWatcher(0);
  expect(watcher.findFailure(snapshotOf(""), ["s10 (down)"])).toBeUndefined();
  expect(watcher.findFailure(snapshotOf("", false), ["s1 (down)"])).toBeUndefined();
  expect(watcher.findFailure(snapshotOf(""), ["s1 (down)"])).toContain("readyTimeout");
});
