/** What an update on a Swarm still waits for, as texts. Pure functions. */
import type { ServiceTasks, Task } from "../../lib/engine/tasks";
import {
  describeCheck,
  isServing,
  type BalancerView,
  type ControlReply,
} from "../../lib/haproxy/protocol/control";

/** State of the Swarm and its balancers at one moment. */
export interface Seen {
  /** The awaited nodes, by their names; undefined for one without a service. */
  nodes: Record<string, ServiceTasks | undefined>;
  balancers: ServiceTasks | undefined;
  /** Answer of the balancer on this engine; undefined if there is none. */
  answer?: Extract<ControlReply, { done: true }>;
}

/** Whether a task runs the present version of its service. */
export const isUp = ({ isWanted, isCurrent, state }: Task) =>
  isWanted && isCurrent && state === "running";

/**
 * Lists what does not serve yet, one line each.
 *
 * @param isLast whether this is the last step of the update, which also waits for new balancers
 */
export function listWaiting({ nodes, balancers, answer }: Seen, isLast: boolean): string[] {
  const services = isLast ? { ...nodes, "the balancer": balancers } : nodes;
  const lines = Object.entries(services).flatMap(([name, it]) => describeTasks(name, it));
  if (answer?.cluster === undefined) return [...lines, "the balancer on this engine"];
  const { cluster, status, balancers: views = [] } = answer;
  for (const [name, service] of Object.entries(nodes)) {
    const task = service?.tasks.find(isUp);
    if (task === undefined) continue;
    const server = cluster.servers?.find((server) => server.name === name);
    if (server === undefined) lines.push(`${name} (out of rotation)`);
    else if (!Object.values(task.addresses).includes(server.address)) {
      lines.push(`${name} (still at ${server.address})`);
    } else if (!isServing(server)) {
      lines.push(`${name} (${describeCheck(server, cluster.healthPath ?? "/")})`);
    }
  }
  if (isLast && status?.live !== status?.expected) {
    lines.push("haproxy.cfg is not as declared on this engine");
  }
  return lines.length > 0 ? lines : describeOthers(balancers?.tasks ?? [], views);
}

/** Describes the tasks that do not run, and why. */
function describeTasks(name: string, service: ServiceTasks | undefined): string[] {
  if (service === undefined) return [`${name} has no service`];
  const { isGlobal, isRolledBack, tasks } = service;
  const ended = tasks.filter(({ isWanted }) => !isWanted);
  const wanted = tasks.filter(({ isWanted }) => isWanted);
  const lines = wanted
    .filter((task) => !isUp(task))
    .map((task) => {
      // The error of the previous attempt explains why there is a new one.
      const failed = ended.find(
        ({ isCurrent, error, engine }) =>
          isCurrent && error !== "" && (!isGlobal || engine === task.engine),
      );
      return describeTask(name, task.error || !failed ? task : failed);
    });
  if (isRolledBack) {
    const failed = ended.find((it) => !it.isCurrent && /^(failed|rejected)$/.test(it.state));
    const why = failed
      ? `, as ${describeTask("the new one", failed)}`
      : "; try again with: npx pulumi up --refresh";
    lines.unshift(`${name} was rolled back${why}`);
  }
  return wanted.length > 0 ? lines : [...lines, `${name} has no task`];
}

function describeTask(name: string, { engine, state, error }: Task): string {
  const where = engine ? ` on ${engine}` : "";
  return `${name}${where} is ${state}${error ? `: ${error}` : ""}`;
}

/** Describes the balancers whose state is different from that of the balancer on this engine. */
function describeOthers(balancers: Task[], views: BalancerView[]): string[] {
  const running = balancers.filter(({ isWanted, state }) => isWanted && state === "running");
  const viewOf = (task?: Task) => views.find(({ name }) => name === `ha-${task?.engine}`);
  const own = viewOf(running.find(({ isHere }) => isHere));
  return running.flatMap((task) => {
    const name = `the balancer ha-${task.engine}`;
    const view = viewOf(task);
    if (view === undefined) return [`${name} does not answer`];
    const why = view.waiting || "its configuration or its nodes still differ";
    return view.serving === own?.serving ? [] : [`${name} (${why})`];
  });
}
