import { planTopology } from "../../../lib/plan/planTopology";
import { planSwarm } from "../../../swarm/plan";
import { DEFAULTS, type LabConfig } from "../../../lib/settings/labConfig";

/** A configuration for one engine. Many values differ from the defaults, so tests see where they are used. */
export const LAB: LabConfig = {
  ...DEFAULTS,
  stack: "test",
  appPort: 8000,
  appEnv: { COLOUR: "blue" },
  nodeMemory: 300,
  subnet: "10.20.30.0/24",
  namePrefix: "x-",
  adminAddress: "127.0.0.2",
  httpPort: 8080,
  statsPort: 8081,
  adminPort: 8082,
  nodePorts: 8100,
  serverTimeout: 1500,
  drainTimeout: 45,
  rollingSteps: 3,
  readyTimeout: 30,
};

/** The same configuration for a Swarm. */
export const SWARM_LAB: LabConfig = {
  ...LAB,
  orchestrator: "swarm",
  statsPassword: "not for others",
  nodePorts: 0,
  registry: "registry.test:5000",
  registryUser: "someone",
  registryPassword: "no one knows",
  placement: "node.labels.disk == ssd",
};

/** The plan of a lab, for its orchestrator. */
export const planLab = (config: LabConfig) =>
  config.orchestrator === "swarm" ? planSwarm(config) : planTopology(config);
