/** The container of a spare balancer, which removes itself if the update is killed. If it never started, `repair` removes it. */
import type Docker from "dockerode";
import { ignoreEngineError, ignoreInCleanup, ignoreStopped } from "../../lib/engine/errors";
import { runInContainer } from "../../lib/engine/exec";
import { wasKilled } from "../../lib/engine/exitCode";
import { Lines, readOutputChunks } from "../../lib/engine/output";
import { removeContainer } from "../../lib/engine/remove";
import { createContainerFromInputs } from "../../lib/provider/containers/container";
import type { Inputs } from "../../lib/provider/containers/properties";

const LIST_EXITS = "s6-svdt /etc/s6/haproxy; s6-svdt /etc/s6/configurator";
/** A balancer keeps crashing once its processes have exited this often. */
const MOST_EXITS = 3;
/** s6 tries a broken `run` script again only after a minute, and records no exit. */
const CANNOT_SPAWN = /^s6-supervise (haproxy|configurator): .*unable to spawn/;

const LAST_LINES = 10;
const TIMESTAMP = /^[-\d]+ [:.\d]+ +/;
/** Without the process id, the messages of each attempt to start HAProxy are the same. */
const PROCESS_ID = / +\(\d+\)(?= :| exited| forked)/g;
/** What every spare balancer logs, and what HAProxy adds to the cause of any exit. */
const USUAL_LINE =
  /^(serf:|configurator: (haproxy\.cfg applied|not serving)|haproxy: (\[(NOTICE|WARNING)\]|Please check|HAProxy version|Status:|Known bugs:|Running on:))/;

export class SpareContainer {
  private container?: Docker.Container;
  /** The last distinct lines of the log. Docker deletes the log itself as soon as the container exits. */
  readonly lastLines: string[] = [];

  get id(): string {
    return this.container!.id;
  }

  /** @throws the engine's error */
  async start(args: Inputs, signal: AbortSignal): Promise<void> {
    const beforeStart = async (created: Docker.Container) => {
      this.container = created;
      const output = await created.attach({ stream: true, stdout: true, stderr: true });
      this.followLog(output).catch(ignoreInCleanup);
    };
    const started = await createContainerFromInputs(args, signal, {
      autoRemove: true,
      beforeStart,
    });
    // If the provider is killed, the engine closes this input. The container then stops, and the engine removes it.
    const input = { user: "root", stdin: "\n", keepsStdinOpen: true };
    runInContainer(started, ["sh", "-c", "cat; kill 1"], input).catch(ignoreInCleanup);
  }

  /** @returns undefined if the container has exited */
  async inspect(): Promise<Docker.ContainerInspectInfo | undefined> {
    const info = await this.container!.inspect().catch(ignoreStopped);
    return info?.State.Running ? info : undefined;
  }

  /** Whether waiting for HAProxy cannot help. */
  async isBroken(): Promise<boolean> {
    if (this.lastLines.some((line) => CANNOT_SPAWN.test(line))) return true;
    const exits = await runInContainer(this.container!, ["sh", "-c", LIST_EXITS]).catch(
      ignoreEngineError,
    );
    const count = exits?.stdout.match(/ (exitcode|signal) /g)?.length ?? 0;
    return count >= MOST_EXITS || !(await this.inspect());
  }

  /** Whether a signal from outside has ended the container. Its removal would count too, so call this first. */
  async wasKilled(): Promise<boolean> {
    return this.container !== undefined && wasKilled(this.id);
  }

  async remove(): Promise<void> {
    if (this.container) await removeContainer(this.container);
  }

  private async followLog(output: NodeJS.ReadableStream): Promise<void> {
    const lines = new Lines((written) => {
      const line = written
        .replace(TIMESTAMP, "")
        .replace(PROCESS_ID, "")
        .trimEnd()
        .replace(/\p{C}/gu, "?");
      if (line === "" || USUAL_LINE.test(line) || this.lastLines.includes(line)) return;
      this.lastLines.push(line);
      if (this.lastLines.length > LAST_LINES) this.lastLines.shift();
    });
    for await (const { text } of readOutputChunks(output)) lines.take(text);
    lines.end();
  }
}
