/** Runs commands in containers. */
import { addAbortSignal } from "node:stream";
import type Docker from "dockerode";
import { Lines, readOutputChunks } from "./output";

export interface ExecOptions {
  /** User name or id in the container; by default the image's user. */
  user?: string;
  /** Additional environment variables, each as `NAME=value`. */
  env?: string[];
  /** By default, the container's working directory. */
  folder?: string;
  privileged?: boolean;
  stdin?: string | Buffer;
  /** Leaves stdin open. The engine closes it with the connection, so the command notices that the caller is gone. */
  keepsStdinOpen?: boolean;
  /** Called with each line of stdout. The result then has no stdout. */
  onLine?: (line: string) => void;
  /** Stops waiting. The command itself continues, because the engine cannot stop it. */
  signal?: AbortSignal;
}

export interface ExecResult {
  exitCode: number;
  stdout: string;
  stderr: string;
}

/** Starts a command in a running container. The stream has its output, and takes its input. */
export async function startInContainer(
  container: Docker.Container,
  command: string[],
  hasInput: boolean,
  { user, env, folder, privileged, signal }: ExecOptions,
) {
  const exec = await container.exec({
    Cmd: command,
    User: user,
    Env: env,
    WorkingDir: folder,
    Privileged: privileged,
    AttachStdin: hasInput,
    AttachStdout: true,
    AttachStderr: true,
    abortSignal: signal,
  });
  return { exec, stream: await exec.start({ hijack: true, stdin: hasInput }) };
}

/**
 * Runs a command in a running container and waits for it to exit. A failed command does not throw: the result has its
 * exit code.
 *
 * @throws if the container is not running, if the signal aborts or if the connection breaks
 */
export async function runInContainer(
  container: Docker.Container,
  command: string[],
  options: ExecOptions = {},
): Promise<ExecResult> {
  const { stdin, keepsStdinOpen, onLine, signal } = options;
  // If stdin closes without any data, the engine can miss that, and the command waits forever. Without an attached
  // stdin, the command reads an empty input too.
  const hasInput = Boolean(stdin);
  const { exec, stream } = await startInContainer(container, command, hasInput, options);
  if (signal) addAbortSignal(signal, stream);
  if (hasInput && keepsStdinOpen) stream.write(stdin);
  else if (hasInput) stream.end(stdin);
  const texts = ["", ""];
  const lines = onLine && new Lines(onLine);
  for await (const { stream: streamId, text } of readOutputChunks(stream)) {
    if (streamId === 1 && lines) lines.take(text);
    else texts[streamId - 1] += text;
  }
  lines?.end();
  const { ExitCode } = await exec.inspect();
  return { exitCode: ExitCode ?? -1, stdout: texts[0], stderr: texts[1] };
}
