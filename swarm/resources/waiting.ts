/** Pure functions that list what an update on a Swarm still waits for. */
import {
  commandToRenewTasks,
  isLostByDns,
  LOST_BY_DNS,
  type BalancerView,
  type ControlReply,
} from "../../lib/haproxy/protocol/control";
import { formatCheckResult, isServing } from "../../lib/haproxy/serverStatus";
import type { ServiceTasks, Task } from "../tasks";

/** State of the Swarm and its balancers at one moment. */
export interface SwarmSnapshot {
  /** The awaited nodes, by their names; undefined for one without a service. */
  nodes: Record<string, ServiceTasks | undefined>;
  balancers: ServiceTasks | undefined;
  /** Response of the balancer on this engine; undefined if there is none. */
  response?: Extract<ControlReply, { done: true }>;
}

/** Whether a task runs the current version of its service. */
export const isUp = ({ isWanted, isCurrent, state }: Task) =>
  isWanted && isCurrent && state === "running";

/**
 * Lists what does not serve yet, one line each.
 *
 * @param isLastStep whether this is the last step of the update, which also waits for new balancers
 */
export function listWaiting(
  { nodes, balancers, response }: SwarmSnapshot,
  isLastStep: boolean,
): string[] {
  const services = isLastStep ? { ...nodes, "the balancer": balancers } : nodes;
  const lines = Object.entries(services).flatMap(([name, service]) =>
    listTaskProblems(name, service),
  );
  if (response?.cluster === undefined) return [...lines, "the balancer on this engine"];
  const { cluster, status, balancers: views = [] } = response;
  for (const [name, service] of Object.entries(nodes)) {
    const task = service?.tasks.find(isUp);
    if (task === undefined) continue;
    const server = cluster.servers?.find((server) => server.name === name);
    if (!isServing(server) && isLostByDns(cluster, Object.values(task.addresses))) {
      const command = commandToRenewTasks(service!.name);
      lines.push(`${name} (${LOST_BY_DNS}; if that lasts, run: ${command})`);
      continue;
    }
    // A node without Serf enters haproxy.cfg only after a health check. Its old server stays in maintenance until then.
    if (server === undefined || !cluster.file.some((node) => node.name === name)) {
      lines.push(`${name} (has not passed the health check GET ${cluster.healthPath ?? "/"})`);
    } else if (!Object.values(task.addresses).includes(server.address)) {
      lines.push(`${name} (still at ${server.address})`);
    } else if (!isServing(server)) {
      lines.push(`${name} (${formatCheckResult(server, cluster.healthPath ?? "/")})`);
    }
  }
  if (isLastStep && status?.live !== status?.expected) {
    lines.push("haproxy.cfg is not as declared on this engine");
  }
  return lines.length > 0 ? lines : listLaggingBalancers(balancers?.tasks ?? [], views);
}

/** Lists the tasks that are not running, and why. */
function listTaskProblems(name: string, service: ServiceTasks | undefined): string[] {
  if (service === undefined) return [`${name} has no service`];
  const { isGlobal, rollback, tasks } = service;
  const retired = tasks.filter(({ isWanted }) => !isWanted);
  const wanted = tasks.filter(({ isWanted }) => isWanted);
  const lines = wanted
    .filter((task) => !isUp(task))
    .map((task) => {
      if (task.state === "running") return `${name} on ${task.engine} has not been replaced yet`;
      // The error of the previous attempt explains why there is a new one.
      const failed = retired.find(
        ({ isCurrent, error, engine }) =>
          isCurrent && error !== "" && (!isGlobal || engine === task.engine),
      );
      return formatTask(name, task.error || !failed ? task : failed);
    });
  if (rollback && isGlobal) {
    const failed = retired.find(
      (task) => !task.isCurrent && /^(failed|rejected)$/.test(task.state),
    );
    const reason = failed
      ? `, as ${formatTask("the new one", failed)}`
      : ", because the new one did not start";
    lines.unshift(`${name} was rolled back${reason}`);
  }
  return wanted.length > 0 ? lines : [...lines, `${name} has no task`];
}

function formatTask(name: string, { engine, state, error }: Task): string {
  const where = engine ? ` on ${engine}` : "";
  return `${name}${where} is ${state}${error ? `: ${error}` : ""}`;
}

/** Lists the balancers whose state differs from the state of the balancer on this engine. */
function listLaggingBalancers(balancers: Task[], views: BalancerView[]): string[] {
  const running = balancers.filter(({ isWanted, state }) => isWanted && state === "running");
  const viewOf = (task?: Task) => views.find(({ name }) => name === `ha-${task?.engine}`);
  const localView = viewOf(running.find(({ isHere }) => isHere));
  return running.flatMap((task) => {
    const name = `the balancer ha-${task.engine}`;
    const view = viewOf(task);
    if (view === undefined) return [`${name} does not respond`];
    const reason = view.waiting || "its configuration or its nodes still differ";
    return view.serving === localView?.serving ? [] : [`${name} (${reason})`];
  });
}
