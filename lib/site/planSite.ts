import type { Resource } from "@pulumi/pulumi";
import {
  NO_NODES,
  type BackendFindings,
  type ContainerNames,
  type EngineFindings,
  type SitePlanner,
} from "../checks/host";
import { withoutIpv6 } from "../checks/ipv6";
import { guardHostPorts } from "../checks/localNetwork";
import { preflight } from "../checks/preflight";
import { readPlatform } from "../engine/connect";
import { findServer } from "../engine/server";
import { planCheckConnection } from "../plan/checkConnection";
import { backendsOf, type Backend, type Topology } from "../plan/topology";
import { isMocked } from "../pulumi/internals/runtime";
import { isRollback, type LabConfig } from "../settings/labConfig";
import { suffixOf } from "../settings/nodeName";
import type { StackState } from "../state/stackState";
import { findRecordedNetwork } from "./renamedNetwork";
import { startLabProvider } from "./startProviders";

/** A service that runs as nodes, with what the engine already has of it. */
export interface FoundBackend extends Backend, BackendFindings {
  /** Nodes that run, but are no longer declared. */
  surplus: ContainerNames;
}

/** What the engine and Pulumi's state already have of a site. Components use it to repair or keep what they find. */
export type Findings = Omit<EngineFindings, "backends" | "problems"> &
  Pick<StackState, "buildArgs" | "mounts" | "uploads"> & { isRollback?: boolean };

/** A site as plain data, before its first resource is declared. */
export interface PlannedSite {
  config: LabConfig;
  /** Names, addresses and ports of everything in the site. */
  topology: Topology;
  /** The services that run as nodes, in the order in which an update replaces them. */
  backends: FoundBackend[];
  findings: Findings;
  /** What Pulumi's state records of the last update. */
  recorded: StackState;
  /** Platform of the engine, such as `linux/amd64`. */
  platform: string;
  /** Name or address of the engine's machine. */
  host: string;
}

/**
 * Plans a site, and checks the plan against its host.
 *
 * @throws pulumi.RunError with all problems, before anything is created
 */
export async function planSite(
  config: LabConfig,
  recorded: StackState,
  planner: SitePlanner,
  parent?: Resource,
): Promise<PlannedSite> {
  await startLabProvider(recorded, parent);
  const planned = planCheckConnection(planner.plan(config, recorded));
  const { backends: running, ...found } = await preflight(
    { config, topology: planned },
    recorded,
    planner,
    parent,
  );
  const possible = found.lacksIpv6 ? withoutIpv6(planned) : planned;
  const topology = {
    ...guardHostPorts(possible, found.isOpenToLocalNetwork),
    network: { ...possible.network, recorded: findRecordedNetwork(recorded) },
  };
  // The web service comes last, and its rollout also removes the nodes of services that no longer have a route.
  const findService = (name: string) =>
    topology.routed.find(({ service }) => suffixOf(name) === `.${service}`)?.service ?? "";
  const backends = backendsOf(topology).map((backend, i) => {
    const isOfService = ([name]: [string, string]) => findService(name) === backend.service;
    const surplus = Object.fromEntries(Object.entries(found.surplus).filter(isOfService));
    return { ...backend, ...(running[i] ?? NO_NODES), surplus };
  });
  const host = findServer()?.host ?? (await planner.readEngineAddress?.()) ?? "127.0.0.1";
  const platform = await readPlatform().catch((error: Error) => {
    if (!isMocked()) throw error;
    return "linux/amd64";
  });
  const { buildArgs, mounts, uploads } = recorded;
  const findings = { ...found, buildArgs, mounts, uploads, isRollback: isRollback(config) };
  return { config, topology, backends, findings, recorded, host, platform };
}
