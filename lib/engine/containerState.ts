/** Container states, and hints for containers of the lab that are not running. */

/** States from which Docker does not restart a container by itself. */
export const STOPPED_STATES: readonly string[] = ["created", "exited", "dead", "paused"];

/** Whether a container has processes, even if they are paused. */
export const hasProcesses = (state: string) => !["created", "exited", "dead"].includes(state);

/**
 * The command that starts a container in one of the {@link STOPPED_STATES} states. With `--refresh`, the provider would
 * replace the container, and its log would be lost.
 */
export function commandToStart(name: string, state: string, stack: string): string {
  return state === "paused" ? `docker unpause ${name}` : `npx pulumi up --stack ${stack}`;
}

/**
 * @param name the container's name on the engine
 * @param state as Docker reports it: exited, created, dead, paused, …
 * @param stack the lab's stack
 * @returns the problem and the commands that solve it, as the end of a sentence
 */
export function formatStoppedHint(name: string, state: string, stack: string): string {
  const alternative =
    state === "paused" ? "" : ` (or, to start it unchanged: docker start ${name})`;
  const commands = commandToStart(name, state, stack) + alternative;
  return `does not run, its container ${name} is ${state}; start it with: ${commands}`;
}
