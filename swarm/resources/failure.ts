/** Decides when an update on a Swarm gives up on its nodes, and finds the log that says why. */
import { ignoreEngineError } from "../../lib/engine/errors";
import { formatLog, readLastLines, readLogs } from "../../lib/engine/logs";
import { MAX_CRASHES } from "../../rollout/resources/health/crashLimit";
import { toLogSource, type Task } from "../tasks";
import { isUp, type SwarmSnapshot } from "./waiting";

/** A manager waits for the log of an engine that does not respond. */
const LOG_TIMEOUT_MS = 10_000;

const NEEDS_NODE =
  "HAProxy has logged no error. It starts only once a node is healthy; if none was, run the update again.";

/** A task that Swarm has stopped for an update is `shutdown` instead. */
const hasCrashed = ({ state }: Task) => state === "failed" || state === "complete";

const findProblem = (name: string, waiting: string[]) =>
  waiting.find((line) => line.startsWith(`${name} `));

/** Follows the tasks of the nodes during one wait. */
export class NodeWatcher {
  /** By node name. Swarm itself keeps only a few exited tasks, which can be those of an earlier attempt. */
  private readonly crashes = new Map<string, { before: number; ids: Set<string> }>();
  private readonly unhealthySince = new Map<string, number>();

  /** @param readySeconds the time in which a running task has to become healthy */
  constructor(private readonly readySeconds: number) {}

  /** @returns why more waiting cannot help */
  findFailure({ nodes, response }: SwarmSnapshot, waiting: string[]): string | undefined {
    for (const [name, { tasks = [] } = {}] of Object.entries(nodes)) {
      const crashed = tasks.filter((task) => task.isCurrent && hasCrashed(task));
      const known = this.crashes.get(name) ?? { before: crashed.length, ids: new Set<string>() };
      this.crashes.set(name, known);
      for (const { id } of crashed) known.ids.add(id);
      if (known.ids.size - known.before >= MAX_CRASHES) {
        return `${name} keeps crashing: ${crashed[0].error || "it exits with 0"}`;
      }

      const problem = findProblem(name, waiting);
      // Without HAProxy, nothing checks the node.
      if (!problem || !tasks.some(isUp) || !response?.cluster?.servers) continue;
      const since = this.unhealthySince.get(name) ?? Date.now();
      this.unhealthySince.set(name, since);
      if (Date.now() - since >= this.readySeconds * 1000) {
        return `not healthy within readyTimeout (${this.readySeconds} s): ${problem}`;
      }
    }
    return undefined;
  }
}

/** HAProxy's message if it does not start, or else the log of the first node that does not serve. */
export async function explainFailure({ balancers, nodes }: SwarmSnapshot, waiting: string[]) {
  const abortSignal = AbortSignal.timeout(LOG_TIMEOUT_MS);
  const { rollback, tasks = [] } = balancers ?? {};
  const balancer = rollback
    ? tasks.find((task) => !task.isCurrent && hasCrashed(task))
    : chooseTask(tasks.filter((task) => !isUp(task)));
  if (balancer && waiting.some((line) => /^the balancer (was|on \S+ is) /.test(line))) {
    const log = await readLogs(toLogSource(balancer.id), { tail: 200, abortSignal }).catch(
      ignoreEngineError,
    );
    const alerts = new Set(log?.replace(/ +\(\d+\) : /g, " ").match(/\[ALERT\].*/g));
    if (alerts.size > 0) return formatLog(`ha-${balancer.engine}`, [...alerts]);
    // s6 exits with 0 when Swarm stops a task for its health check.
    if (rollback && balancer.state === "complete") return [NEEDS_NODE];
  }
  for (const [name, service] of Object.entries(nodes)) {
    const task = chooseTask(service?.tasks ?? []);
    if (!task || !findProblem(name, waiting)) continue;
    return formatLog(name, await readLastLines(toLogSource(task.id), "app", { abortSignal }));
  }
  return [];
}

/** The newest task may not have logged anything yet, so a crash of the one before it comes first. */
function chooseTask(tasks: Task[]): Task | undefined {
  const started = tasks.filter(({ container, isCurrent }) => isCurrent && container !== "");
  return started.find(hasCrashed) ?? started[0];
}
