/** Finds out during an update why containers do not serve yet. */
import { basename, resolve } from "node:path/posix";
import { setTimeout as delay } from "node:timers/promises";
import type Docker from "dockerode";
import { connectDocker } from "../../lib/engine/connect";
import { nameOf } from "../../lib/engine/containerName";
import { describeStopped, STOPPED_STATES } from "../../lib/engine/containerState";
import { runInContainer } from "../../lib/engine/exec";
import { PROCESSES, readLastLines, type Process } from "../../lib/engine/logs";
import { commandToSet } from "../../lib/settings/nodeName";
import { parseUrn } from "../../plugins/protocol";
import type { Context } from "../../plugins/resourceType";
import { explainPort, readListeners } from "./listeners";

const LOOK_EVERY_MS = 500;
/** Longer than Docker needs to restart a container. */
const STOPPED_FOR_MS = 2000;
/** Number of restarts after which a container keeps ending. */
const OFTEN = 2;
/** Number of ends, about one each second, after which a new version has had its chance. */
const TOO_OFTEN = 6;
const MEBIBYTE = 2 ** 20;

/** Prints a line for each of the last ends of a process: the time, then `exitcode 1` or `signal SIGKILL`, then its name. */
const LIST_ENDS = 'for it in app serf; do s6-svdt /etc/s6/$it | sed "s/$/ $it/"; done | sort';

/** What an update waits for. It can change meanwhile. */
export interface Awaited {
  /** Names in the lab by container id. */
  names: Record<string, string>;
  /** Port on which the application in a node listens. */
  appPort: number;
  /** The same for the nodes that have another one, by their names. */
  ports?: Record<string, number>;
  /** Names of the nodes that do not serve yet. By default, only the balancer reports them. */
  waitingFor?: string[];
  /** Whether the old version comes back after a failure. Then the update need not wait for a program that keeps ending. */
  isTrial?: boolean;
  /** Whether a Swarm replaces containers that end. */
  isOnSwarm?: boolean;
  /** Ids of the containers that the update is restarting. A busy engine shows them as exited for some seconds. */
  restarting?: Set<string>;
}

/** Looks at the containers while an update waits for them. Many applications need several attempts to start. */
export class Watch {
  private readonly stoppedAt = new Map<string, number>();
  /** The last ends of the application, by container id. The first one was before the wait. */
  private readonly lastEnds = new Map<string, string[]>();
  /** Why a node ends, and where its application listens instead, by the name of the node. */
  private readonly ends = new Map<string, string>();
  private readonly ports = new Map<string, string | undefined>();
  private said = "";

  constructor(
    private readonly awaited: Awaited,
    private readonly context: Pick<Context, "log" | "urn">,
  ) {}

  /**
   * Looks at the containers until the signal aborts. Reports what it sees as progress.
   *
   * @throws Error if waiting cannot help, with the command that does
   */
  async follow(signal: AbortSignal): Promise<never> {
    for (let turn = 0; ; turn++) {
      const { names, waitingFor = [] } = this.awaited;
      const all = await connectDocker()
        .listContainers({ all: true })
        .catch(() => []);
      const awaited = all.filter(({ Id }) => Id in names);
      for (const container of awaited) await this.lookAtState(container);
      const unserved = awaited.filter(
        ({ Id, State }) => State === "running" && waitingFor.includes(names[Id]),
      );
      if (unserved.length > 0) {
        // Only one container at a time, because many nodes that start at once need the processor themselves.
        await this.lookInside(unserved[turn % unserved.length], signal);
      }
      const [line = ""] = (this.explain() ?? "").split("\n");
      if (line && line !== this.said) this.context.log("info", (this.said = line), true);
      await delay(LOOK_EVERY_MS, undefined, { signal });
    }
  }

  /** The most likely cause that a node does not serve; undefined if the containers look healthy. */
  explain(): string | undefined {
    const { waitingFor = [] } = this.awaited;
    const causes = [this.ends, this.ports];
    return causes.flatMap((cause) => waitingFor.flatMap((it) => cause.get(it) ?? []))[0];
  }

  private async lookAtState(info: Docker.ContainerInfo): Promise<void> {
    const { Id, State } = info;
    const { isOnSwarm, restarting } = this.awaited;
    if (State === "running" || isOnSwarm || restarting?.has(Id)) {
      this.stoppedAt.delete(Id);
      return;
    }
    if (!this.stoppedAt.has(Id)) this.stoppedAt.set(Id, Date.now());
    const name = this.awaited.names[Id];
    if (STOPPED_STATES.includes(State)) {
      if (Date.now() - this.stoppedAt.get(Id)! < STOPPED_FOR_MS) return;
      // The rollout removes this container, so no command would help.
      if (this.awaited.isTrial) throw new Error(`${name} has stopped: ${info.Status}`);
      const { stack } = parseUrn(this.context.urn);
      throw new Error(`${name} ${describeStopped(nameOf(info), State, stack)}`);
    }
    const { RestartCount, State: last } = await connectDocker().getContainer(Id).inspect();
    // It can run again by now. Docker calls a container running also while it waits for the next restart.
    if (RestartCount < OFTEN || !last.Restarting) return;
    const how = last.OOMKilled ? "signal SIGKILL" : `exitcode ${last.ExitCode}`;
    await this.recordEnd(info, how);
    this.giveUp(name, RestartCount);
  }

  /** @throws Error if waiting cannot help */
  private giveUp(name: string, ends: number): void {
    if (this.awaited.isTrial && ends >= TOO_OFTEN) throw new Error(this.ends.get(name));
  }

  private async lookInside(info: Docker.ContainerInfo, signal: AbortSignal): Promise<void> {
    const { Id } = info;
    const name = this.awaited.names[Id];
    const container = connectDocker().getContainer(Id);
    // Images without the lab's base image do not have this program. Docker's error message is then in the output.
    const list = ["sh", "-c", LIST_ENDS];
    const ended = await runInContainer(container, list, { user: "root", signal }).catch(
      () => undefined,
    );
    const last = ended?.stdout.match(/^.* (exitcode|signal) .*$/gm)?.at(-1) ?? "";
    const ends = this.lastEnds.get(Id) ?? [last];
    this.lastEnds.set(Id, ends);
    if (last && last !== ends.at(-1)) {
      ends.push(last);
      const [, how, process] = / (.*) (\w+)$/.exec(last)!;
      await this.recordEnd(info, how, process as Process);
      this.giveUp(name, ends.length - 1);
    }
    const listeners = (await readListeners(container, signal).catch(() => undefined)) ?? [];
    const { appPort, ports } = this.awaited;
    const problem = explainPort(listeners, ports?.[name] ?? appPort, name);
    this.ports.set(name, problem && `${name}'s application ${problem}`);
  }

  /** @param how as s6 reports it: `exitcode 1` or `signal SIGKILL` */
  private async recordEnd(info: Docker.ContainerInfo, how: string, process?: Process) {
    const container = connectDocker().getContainer(info.Id);
    const name = this.awaited.names[info.Id];
    const what = process ? `${name}'s ${PROCESSES[process]}` : name;
    const lines = await readLastLines(container, process);
    if (lines.some((line) => line.includes("exec format error"))) {
      throw new Error(`${what} cannot start; its image is for another type of processor`);
    }
    // This container will be removed.
    const see = this.awaited.isTrial ? "" : `; see: docker logs ${nameOf(info)}`;
    let reason = `keeps ending: ${how}`;
    if (/SIGKILL|exitcode 137/.test(how)) {
      const { HostConfig } = await container.inspect();
      const limit = Math.round((HostConfig.Memory ?? 0) / MEBIBYTE);
      const more = `${commandToSet("nodeMemory", name)} ${2 * limit}`;
      reason = limit
        ? `was killed, probably because it needs more than ${limit} MiB of memory; to allow more: ${more}`
        : "was killed";
    } else {
      const script = await findWindowsScript(container);
      const way = `to change them: sed -i 's/\\r$//' ${basename(script ?? "")}`;
      if (script) reason = `keeps ending, because ${script} has Windows line ends; ${way}`;
    }
    this.ends.set(name, [`${what} ${reason}${see}`, ...lines].join("\n  "));
  }
}

/** Finds a script with Windows line ends that a container starts. Linux then looks for a program whose name ends with `\r`. */
async function findWindowsScript(container: Docker.Container): Promise<string | undefined> {
  const { Args, Config, Path } = await container.inspect();
  const words = [Path, ...Args].flatMap((text) => text.split(/[\s;&|]+/).filter(Boolean));
  const folders = [Config.WorkingDir || "/", "/usr/local/bin"];
  const scripts = words.flatMap((word) => folders.map((folder) => resolve(folder, word)));
  for (const path of [...scripts, "/etc/s6/app/run"]) {
    const archive = await container.getArchive({ path }).catch(() => []);
    for await (const part of archive) {
      // The name of the file and more takes 512 bytes.
      if (/^#!.*\r\n/.test(String(part).slice(512))) return path;
      break;
    }
  }
  return undefined;
}
