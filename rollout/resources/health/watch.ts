/** Finds out during an update why new nodes or spare nodes do not serve, and fails early if they stop or keep crashing. */
import { basename, resolve } from "node:path/posix";
import { setTimeout as delay } from "node:timers/promises";
import type Docker from "dockerode";
import { connectDocker } from "../../../lib/engine/connect";
import { nameOf } from "../../../lib/engine/containerName";
import { formatStoppedHint, STOPPED_STATES } from "../../../lib/engine/containerState";
import { ignoreEngineError, ignoreRefusal } from "../../../lib/engine/errors";
import { runInContainer } from "../../../lib/engine/exec";
import { PROCESSES, readLastLines, type Process } from "../../../lib/engine/logs";
import { MEBIBYTE } from "../../../lib/engine/units";
import { NodeFailure } from "../../../lib/haproxy/protocol/control";
import { parseUrn } from "../../../lib/provider/protocol";
import type { Context } from "../../../lib/provider/resourceType";
import { formatSet } from "../../../lib/settings/hints";
import { suffixOf } from "../../../lib/settings/nodeName";
import { explainPort, readListeners } from "./listeners";

const POLL_INTERVAL_MS = 500;
/** Longer than Docker needs to restart a container. */
const STOPPED_FOR_MS = 2000;
/** Number of restarts from which a container counts as crash-looping. */
const REPORT_AFTER_RESTARTS = 2;
/** Number of crashes, about one per second, after which the rollout gives up on a new version. */
const GIVE_UP_AFTER_CRASHES = 6;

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
  /** Names of the nodes that do not serve yet. By default, only the balancer reports them. */
  waitingFor?: string[];
  /**
   * Whether a failure restores the old version, as for spare nodes before any node is replaced. If so, the update need not
   * wait for a program that keeps crashing.
   */
  mayReject?: boolean;
  /** Whether the containers run on a Swarm, which replaces them when they exit. */
  isOnSwarm?: boolean;
  /** Ids of the containers that the update is restarting. A busy engine shows them as exited for some seconds. */
  restarting?: Set<string>;
}

/** Monitors the containers while an update waits for them. Many applications need several attempts to start. */
export class StartupWatcher {
  private readonly stoppedAt = new Map<string, number>();
  /** Exit records from s6, by container id. The first entry dates from before the wait. */
  private readonly exitRecords = new Map<string, string[]>();
  /** Why a node crashes, by node name. */
  private readonly crashes = new Map<string, string>();
  /** Why the balancer cannot reach a node's port, by node name. */
  private readonly portProblems = new Map<string, string | undefined>();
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
    const causes = [this.crashes, this.portProblems];
    return causes.flatMap((byNode) => waitingFor.flatMap((name) => byNode.get(name) ?? []))[0];
  }

  /** Lines for a wait that has timed out without a known cause. The application may only be slow to start. */
  async explainTimeout(): Promise<string[]> {
    const { names, waitingFor = [] } = this.targets;
    if (waitingFor.length === 0) return [];
    const seconds = Math.round((Date.now() - this.startedAt) / 1000);
    const hint = `The update has waited ${seconds} s. If the application needs longer to start: ${formatSet("readyTimeout", "SECONDS")}`;
    const id = Object.keys(names).find((candidate) => waitingFor.includes(names[candidate]));
    const lines = id ? await readLastLines(connectDocker().getContainer(id)) : [];
    if (lines.length === 0) return [hint];
    return [`The log of ${names[id!]} ends with:`, ...lines.map((line) => `  ${line}`), hint];
  }

  private async checkState(info: Docker.ContainerInfo): Promise<void> {
    const { Id, State } = info;
    const { isOnSwarm, restarting } = this.targets;
    if (State === "running" || isOnSwarm || restarting?.has(Id)) {
      this.stoppedAt.delete(Id);
      return;
    }
    if (!this.stoppedAt.has(Id)) this.stoppedAt.set(Id, Date.now());
    const name = this.targets.names[Id];
    if (STOPPED_STATES.includes(State)) {
      if (Date.now() - this.stoppedAt.get(Id)! < STOPPED_FOR_MS) return;
      // The rollout removes this container, so no command would help.
      if (this.targets.mayReject) throw new NodeFailure(`${name} has stopped: ${info.Status}`);
      const { stack } = parseUrn(this.context.urn);
      throw new NodeFailure(`${name} ${formatStoppedHint(nameOf(info), State, stack)}`);
    }
    const { RestartCount, State: current } = await connectDocker().getContainer(Id).inspect();
    // The container may be up again by now. Docker also sets `Running` between restarts, so check `Restarting`.
    if (RestartCount < REPORT_AFTER_RESTARTS || !current.Restarting) return;
    const exit = current.OOMKilled ? "signal SIGKILL" : `exitcode ${current.ExitCode}`;
    await this.recordCrash(info, exit);
    this.failIfCrashLooping(name, RestartCount);
  }

  /** @throws NodeFailure if waiting cannot help */
  private failIfCrashLooping(name: string, crashCount: number): void {
    if (this.targets.mayReject && crashCount >= GIVE_UP_AFTER_CRASHES)
      throw new NodeFailure(this.crashes.get(name));
  }

  private async checkProcesses(info: Docker.ContainerInfo, signal: AbortSignal): Promise<void> {
    const { Id } = info;
    const name = this.targets.names[Id];
    const container = connectDocker().getContainer(Id);
    // Only images built on the lab's base image have s6. With other images, the output is an error message.
    const command = ["sh", "-c", LIST_EXITS];
    const result = await runInContainer(container, command, { user: "root", signal }).catch(
      ignoreEngineError,
    );
    const latest = result?.stdout.match(/^.* (exitcode|signal) .*$/gm)?.at(-1) ?? "";
    const records = this.exitRecords.get(Id) ?? [latest];
    this.exitRecords.set(Id, records);
    if (latest && latest !== records.at(-1)) {
      records.push(latest);
      const [, exit, process] = / (.*) (\w+)$/.exec(latest)!;
      await this.recordCrash(info, exit, process as Process);
      this.failIfCrashLooping(name, records.length - 1);
    }
    const listeners = (await readListeners(container, signal).catch(ignoreEngineError)) ?? [];
    const { appPort, ports } = this.targets;
    const problem = explainPort(listeners, ports?.[name] ?? appPort, name);
    const ifSlow = `If it is still starting: ${formatSet("readyTimeout", "SECONDS")}`;
    this.portProblems.set(name, problem && `${name}'s application ${problem}\n${ifSlow}`);
  }

  /** @param exit as s6 reports it: `exitcode 1` or `signal SIGKILL` */
  private async recordCrash(info: Docker.ContainerInfo, exit: string, process?: Process) {
    const container = connectDocker().getContainer(info.Id);
    const name = this.targets.names[info.Id];
    const subject = process ? `${name}'s ${PROCESSES[process]}` : name;
    const lines = await readLastLines(container, process);
    if (lines.some((line) => line.includes("exec format error"))) {
      throw new NodeFailure(`${subject} cannot start; its image is for another CPU architecture`);
    }
    // The rollout removes a successor, and its logs with it.
    const logHint = this.targets.mayReject ? "" : `; see: docker logs ${nameOf(info)}`;
    let reason = `keeps crashing: ${exit}`;
    if (/SIGKILL|exitcode 137/.test(exit)) {
      const { HostConfig } = await container.inspect();
      const limit = Math.round((HostConfig.Memory ?? 0) / MEBIBYTE);
      const command = formatSet(`nodeMemory${suffixOf(name)}`, 2 * limit);
      reason = limit
        ? `was killed, probably because it needs more than ${limit} MiB of memory; to allow more: ${command}`
        : "was killed";
    } else {
      const script = await findWindowsScript(container);
      if (script) {
        const hint = `to convert them: sed -i 's/\\r$//' ${basename(script)}`;
        reason = `keeps crashing, because ${script} has Windows line endings; ${hint}`;
      }
    }
    this.crashes.set(name, [`${subject} ${reason}${logHint}`, ...lines].join("\n  "));
  }
}

/** Finds a startup script with Windows line endings, for which Linux seeks an interpreter whose name ends in `\r`. */
async function findWindowsScript(container: Docker.Container): Promise<string | undefined> {
  const { Args, Config, Path } = await container.inspect();
  const words = [Path, ...Args].flatMap((text) => text.split(/[\s;&|]+/).filter(Boolean));
  const folders = [Config.WorkingDir || "/", "/usr/local/bin"];
  const scripts = words.flatMap((word) => folders.map((folder) => resolve(folder, word)));
  for (const path of [...scripts, "/etc/s6/app/run"]) {
    const archive = await container.getArchive({ path }).catch(ignoreRefusal);
    for await (const part of archive ?? []) {
      // Skip the tar header, which has 512 bytes.
      if (/^#!.*\r\n/.test(String(part).slice(512))) return path;
      break;
    }
  }
  return undefined;
}
