import "../../support/mocks/noStackFiles";
import { readTemplate } from "../../../lib/haproxy/template";
import type { LabConfig } from "../../../lib/settings/labConfig";
import type { StackState } from "../../../lib/state/stackState";
import { readProgramSources } from "../../../summary/program";
import { readSettingSources } from "../../../summary/sources";
import { refuseRestartIfUndeployed } from "../../../summary/undeployed";
import { LAB } from "../../support/data/labConfig";

const __sources = { settings: readSettingSources(LAB), program: readProgramSources(LAB) };
const DEPLOYED = {
  resources: [{ type: "lab:index:Summary", outputs: { __sources } }],
  template: readTemplate(),
} as unknown as StackState;

const version = { image: "a", hasAgent: true, port: 3000, health: { path: "/", status: "200" } };
const RESTART = { ...LAB, restarted: [""], rollback: version };

test("the version that a restart pins is no change", () => {
  expect(() => refuseRestartIfUndeployed(RESTART, DEPLOYED)).not.toThrow();
});

test.each<[string, Partial<LabConfig>, Partial<StackState>]>([
  ["not deployed: nodeMemory 512 → 64", { nodeMemory: 64 }, {}],
  ["not deployed: appSecrets.KEY\n", { appSecrets: { KEY: "hush" } }, {}],
  ["not deployed: the upgrade of scaling-lab", {}, { template: "an earlier one" }],
  ["an older version of this program", {}, { resources: [] }],
])("a restart is refused with %j, and no other update is", (reason, config, state) => {
  const recorded = { ...DEPLOYED, ...state };
  expect(() => refuseRestartIfUndeployed({ ...RESTART, ...config }, recorded)).toThrow(reason);
  expect(() => refuseRestartIfUndeployed({ ...LAB, ...config }, recorded)).not.toThrow();
});
