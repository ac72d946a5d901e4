/** Finds out during an update why new nodes or spare nodes do not serve, and fails early if they stop or keep crashing. */
import { setTimeout as delay } from "node:timers/promises";
import type Docker from "dockerode";
import { connectDocker } from "../../../lib/engine/connect";
import { nameOf } from "../../../lib/engine/containerName";
import { formatStoppedHint, STOPPED_STATES } from "../../../lib/engine/containerState";
import { ignoreEngineError } from "../../../lib/engine/errors";
import { runInContainer } from "../../../lib/engine/exec";
import { readLastExitCode } from "../../../lib/engine/exitCode";
import {
  formatLog,
  PROCESSES,
  readLastLines,
  readLastRun,
  type Process,
} from "../../../lib/engine/logs";
import { NodeFailure } from "../../../lib/haproxy/protocol/control";
import type { CurrentPort } from "../../../lib/plan/app";
import { BALANCER_NAME } from "../../../lib/plan/topology";
import { parseUrn } from "../../../lib/provider/protocol";
import type { Context } from "../../../lib/provider/resourceType";
import { formatSet } from "../../../lib/settings/hints";
import type { HealthCheck } from "../../../lib/settings/version";
import { CrashLoop, shouldGiveUp, type Crashes } from "./crashLimit";
import { explainCrash } from "./explainCrash";
import { explainHidingVolumes } from "./hidingVolumes";
import { explainPort, readListeners } from "./listeners";
import { explainVisitorCheck } from "./visitorCheck";

const POLL_INTERVAL_MS = 500;
/** Longer than Docker needs to restart a container. */
const STOPPED_FOR_MS = 2000;
/** Number of restarts from which a container counts as crash-looping. */
const REPORT_AFTER_RESTARTS = 2;
const RECOVERED_AFTER_MS = 30_000;

/** Prints one line per recent exit of a process: the time, `exitcode 1` or `signal SIGKILL`, and the process name. */
const LIST_EXITS = 'for it in app serf; do s6-svdt /etc/s6/$it | sed "s/$/ $it/"; done | sort';

/** What an update waits for. The caller can change these values during the wait. */
export interface WatchTargets {
  /** Node names by container id. */
  names: Record<string, string>;
  /** Port on which the application in a node listens. */
  appPort: number;
  /** Ports by node name, for nodes that do not use `appPort`. */
  ports?: Record<string, number>;
  /** Set in a rollback. */
  currentPort?: CurrentPort;
  /** Names of the nodes that do not serve yet. By default, only the balancer reports them. */
  waitingFor?: string[];
  /**
   * Whether a failure restores the old version, as for spare nodes before any node is replaced. If so, the update need not
   * wait for a program that keeps crashing.
   */
  mayReject?: boolean;
  /** Whether fewer crashes reject the version; see crashLimit.ts. */
  isUrgent?: () => Promise<boolean>;
  /** The health check of a node if the site has not passed it before, for the hints after a timeout. */
  findNewCheck?: (node: string) => HealthCheck | undefined;
  /** Whether the containers run on a Swarm, which replaces them when they exit. The caller then adds their logs. */
  isOnSwarm?: boolean;
  /** Ids of the containers that the update is restarting. A busy engine shows them as exited for some seconds. */
  restarting?: Set<string>;
}

/** Monitors the containers while an update waits for them. Many applications need several attempts to start. */
export class StartupWatcher {
  private readonly stoppedAt = new Map<string, number>();
  /** Exit records from s6, by container id. The first entry dates from before the wait. */
  private readonly exitRecords = new Map<string, string[]>();
  /** By container id. `firstStart` is the earliest start that a poll has seen, on the engine's clock. */
  private readonly restarts = new Map<string, { count: number; firstStart: number }>();
  /** Why and when a node has last crashed, by node name. */
  private readonly crashes = new Map<string, { text: string; at: number }>();
  /** Why the balancer cannot reach a node's port, by node name. */
  private readonly portProblems = new Map<string, string | undefined>();
  private isUrgent?: boolean;
  private lastLine = "";
  private readonly startedAt = Date.now();

  constructor(
    private readonly targets: WatchTargets,
    private readonly context: Pick<Context, "log" | "urn">,
  ) {}

  /**
   * Polls the containers until the signal aborts, and reports what it finds as progress.
   *
   * @throws NodeFailure if waiting cannot help, with the command that fixes the problem
   */
  async follow(signal: AbortSignal): Promise<never> {
    for (let turn = 0; ; turn++) {
      const { names, waitingFor = [] } = this.targets;
      const containers = await connectDocker()
        .listContainers({ all: true })
        .catch(ignoreEngineError);
      const awaited = (containers ?? []).filter(({ Id }) => Id in names);
      for (const container of awaited) await this.checkState(container);
      const notServing = awaited.filter(
        ({ Id, State }) => State === "running" && waitingFor.includes(names[Id]),
      );
      if (notServing.length > 0) {
        // Only one container at a time, because many nodes that start at once need the CPU themselves.
        await this.checkProcesses(notServing[turn % notServing.length], signal);
      }
      const [line = ""] = (this.explain() ?? "").split("\n");
      if (line && line !== this.lastLine) {
        this.lastLine = line;
        this.context.log("info", line, true);
      }
      await delay(POLL_INTERVAL_MS, undefined, { signal });
    }
  }

  /** The most likely reason why a node does not serve; undefined if the containers look healthy. */
  explain(): string | undefined {
    const { waitingFor = [] } = this.targets;
    const crashes = waitingFor.flatMap((name) => this.crashes.get(name)?.text ?? []);
    return crashes[0] ?? waitingFor.flatMap((name) => this.portProblems.get(name) ?? [])[0];
  }

  /**
   * Lines for a wait that has timed out without a known cause. The application may only be slow to start.
   *
   * @param reason the results of the last health checks
   */
  async explainTimeout(reason: string): Promise<string[]> {
    const { currentPort, findNewCheck, names, waitingFor = [] } = this.targets;
    if (waitingFor.length === 0) return [];
    const id = Object.keys(names).find((candidate) => waitingFor.includes(names[candidate]));
    const [node] = waitingFor;
    if (id && node === BALANCER_NAME) {
      return formatLog(node, await readLastRun(connectDocker().getContainer(id), "haproxy"));
    }
    const seconds = Math.round((Date.now() - this.startedAt) / 1000);
    // In a rollback to another port, that port is the likely cause, and the rollout's report has the remedy.
    const hasOtherPort = currentPort?.otherPort !== undefined;
    const newCheck = hasOtherPort ? undefined : findNewCheck?.(node);
    // An application that returns 500 or is busy has started. After an early rejection, the balancer has named the setting.
    const ifSlow =
      hasOtherPort || /returned 500|may only be busy|readyTimeout/.test(reason)
        ? ""
        : ` If the application needs longer to start: ${formatSet("readyTimeout", "SECONDS")}`;
    return [
      ...(id && !this.targets.isOnSwarm
        ? formatLog(names[id], await readLastRun(connectDocker().getContainer(id)))
        : []),
      `The update has waited ${seconds} s.${ifSlow}`,
      ...(newCheck ? explainVisitorCheck(node, newCheck, reason) : []),
    ];
  }

  private async checkState(info: Docker.ContainerInfo): Promise<void> {
    const { Id, State } = info;
    const { isOnSwarm, mayReject, names, restarting, waitingFor = [] } = this.targets;
    const name = names[Id];
    const isExempt = isOnSwarm || restarting?.has(Id);
    if (isExempt || State === "running") this.stoppedAt.delete(Id);
    if (isExempt) return;
    if (!STOPPED_STATES.includes(State)) {
      if (mayReject || waitingFor.includes(name)) await this.countRestarts(info);
      return;
    }
    if (!this.stoppedAt.has(Id)) this.stoppedAt.set(Id, Date.now());
    if (Date.now() - this.stoppedAt.get(Id)! < STOPPED_FOR_MS) return;
    // The rollout removes this container, so no command would help.
    if (mayReject) throw new NodeFailure(`${name} has stopped: ${info.Status}`);
    const { stack } = parseUrn(this.context.urn);
    throw new NodeFailure(`${name} ${formatStoppedHint(nameOf(info), State, stack)}`);
  }

  /** Docker's first restart delays are shorter than a poll, so only `RestartCount` shows each crash. */
  private async countRestarts(info: Docker.ContainerInfo): Promise<void> {
    const { Id } = info;
    const details = await connectDocker().getContainer(Id).inspect().catch(ignoreEngineError);
    if (!details) return;
    const { RestartCount: count, State } = details;
    // A container that runs when the wait begins may have recovered from its earlier crashes.
    const known = this.restarts.get(Id) ?? {
      count: State.Restarting ? 0 : count,
      firstStart: Date.parse(State.StartedAt),
    };
    this.restarts.set(Id, { ...known, count });
    if (count <= known.count) return;
    if (count >= REPORT_AFTER_RESTARTS) {
      const code = State.Restarting
        ? State.ExitCode
        : await readLastExitCode(details).catch(ignoreEngineError);
      const exit = State.OOMKilled ? "signal SIGKILL" : `exitcode ${code ?? "unknown"}`;
      const until = State.Restarting ? 0 : Date.parse(State.StartedAt) / 1000;
      await this.recordCrash(info, exit, { until });
    }
    const afterMs = Date.parse(State.FinishedAt) - known.firstStart;
    await this.failIfCrashLooping(this.targets.names[Id], { count, afterMs });
  }

  /** @throws NodeFailure if waiting cannot help */
  private async failIfCrashLooping(name: string, crashes: Crashes): Promise<void> {
    if (!this.targets.mayReject) return;
    // The first crash decides: a job that has ended since can still be the cause of the next one.
    this.isUrgent ??= (await this.targets.isUrgent?.()) ?? false;
    if (shouldGiveUp(crashes, this.isUrgent))
      throw new CrashLoop(name, this.crashes.get(name)!.text);
  }

  private async checkProcesses(info: Docker.ContainerInfo, signal: AbortSignal): Promise<void> {
    const { Id } = info;
    const name = this.targets.names[Id];
    const container = connectDocker().getContainer(Id);
    const { appPort, currentPort, ports, restarting } = this.targets;
    const wasRestarting = restarting?.has(Id);
    // Only images built on the lab's base image have s6. With other images, the output is an error message.
    const command = ["sh", "-c", LIST_EXITS];
    const result = await runInContainer(container, command, { user: "root", signal }).catch(
      ignoreEngineError,
    );
    // s6 also records the exits of a shutdown, and clears them only at the next start.
    if (wasRestarting || restarting?.has(Id)) return;
    const latest = result?.stdout.match(/^.* (exitcode|signal) .*$/gm)?.at(-1) ?? "";
    const records = this.exitRecords.get(Id) ?? [latest];
    this.exitRecords.set(Id, records);
    if (latest && latest !== records.at(-1)) {
      records.push(latest);
      const [, exit, process] = / (.*) (\w+)$/.exec(latest)!;
      await this.recordCrash(info, exit, { process: process as Process });
      const afterMs = Date.now() - this.startedAt;
      await this.failIfCrashLooping(name, { count: records.length - 1, afterMs });
    }
    // A node that runs long after its crashes fails its check for another reason.
    if (Date.now() - (this.crashes.get(name)?.at ?? 0) > RECOVERED_AFTER_MS)
      this.crashes.delete(name);
    // The balancer does not listen on the application's port.
    if (name === BALANCER_NAME) return;
    const listeners = (await readListeners(container, signal).catch(ignoreEngineError)) ?? [];
    const problem = explainPort(listeners, ports?.[name] ?? appPort, name, currentPort?.source);
    const ifSlow = currentPort
      ? ""
      : `\nIf it is still starting: ${formatSet("readyTimeout", "SECONDS")}`;
    this.portProblems.set(name, problem && `${name}'s application ${problem}${ifSlow}`);
  }

  /**
   * @param exit as s6 reports it: `exitcode 1` or `signal SIGKILL`
   * @param until Unix time in seconds, at which the log of the next run begins
   */
  private async recordCrash(
    info: Docker.ContainerInfo,
    exit: string,
    { process, until = 0 }: { process?: Process; until?: number },
  ) {
    const container = connectDocker().getContainer(info.Id);
    const name = this.targets.names[info.Id];
    const subject = process ? `${name}'s ${PROCESSES[process]}` : name;
    const lines = await readLastLines(container, process, { until });
    if (lines.some((line) => line.includes("exec format error"))) {
      throw new NodeFailure(`${subject} cannot start; its image is for another CPU architecture`);
    }
    // The rollout removes a successor, and its logs with it.
    const logHint = this.targets.mayReject ? "" : `; see: docker logs ${nameOf(info)}`;
    const reason = await explainCrash(container, name, exit);
    const details = this.targets.isOnSwarm ? "" : [logHint, ...lines].join("\n  ");
    const volumeHint = await explainHidingVolumes(container).catch(ignoreEngineError);
    const text = `${subject} ${reason}${details}${volumeHint ? `\n${volumeHint}` : ""}`;
    this.crashes.set(name, { text, at: Date.now() });
  }
}
