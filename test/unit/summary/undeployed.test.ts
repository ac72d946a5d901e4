import "../../support/mocks/noStackFiles";
import { readTemplate } from "../../../lib/haproxy/template";
import { planTopology } from "../../../lib/plan/planTopology";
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
  proxy: planTopology(LAB).balancer.proxy,
} as unknown as StackState;

const { hasAgent, health, port } = planTopology(LAB).app;
const version = { image: "a", hasAgent, health, port };
const RESTART = { ...LAB, restarted: [""], rollback: version };

const check = (config: LabConfig, recorded: StackState) => () =>
  refuseRestartIfUndeployed({ config, recorded, topology: planTopology(config) });

test("the version that a restart pins is no change", () => {
  expect(check(RESTART, DEPLOYED)).not.toThrow();
});

test.each<[string, Partial<LabConfig>, Partial<StackState>]>([
  ["not deployed: nodeMemory 300 → 64", { nodeMemory: 64 }, {}],
  ["not deployed: appSecrets.KEY\n", { appSecrets: { KEY: "hush" } }, {}],
  ["not deployed: haproxy.cfg", {}, { template: "that of an earlier package" }],
  ["not deployed: haproxy.cfg", {}, { proxy: { ...DEPLOYED.proxy!, keepsTrustedAddress: true } }],
  ["an older version of this program", {}, { resources: [] }],
])("a restart is refused with %j, and no other update is", (reason, config, state) => {
  const recorded = { ...DEPLOYED, ...state };
  expect(check({ ...RESTART, ...config }, recorded)).toThrow(reason);
  expect(check({ ...LAB, ...config }, recorded)).not.toThrow();
});
