import { connectDocker } from "../../lib/engine/connect";
import { ignoreEngineError } from "../../lib/engine/errors";
import { listPortsToBind } from "../../lib/haproxy/visitorPorts";
import { commandToRepair } from "../../lib/status/nodeState";
import type { Problem } from "../../lib/status/problems";
import { isReachable, readListeners } from "../../rollout/resources/health/listeners";
import type { Stack } from "../stack/stack";

const READ_WITHIN_MS = 10_000;

/**
 * Reports the visitors' ports on which HAProxy does not listen. Docker accepts connections on a published port in any
 * case, so this starts a process in the balancer, which is too much for a command that polls.
 *
 * @param balancer id of its container
 */
export async function listUnboundPorts(stack: Stack, balancer: string): Promise<Problem[]> {
  const container = connectDocker().getContainer(balancer);
  const listeners = await readListeners(container, AbortSignal.timeout(READ_WITHIN_MS)).catch(
    ignoreEngineError,
  );
  if (!listeners) return [];
  const { proxy } = await stack.readState();
  return listPortsToBind(proxy)
    .filter(({ port }) => !isReachable(listeners, port))
    .map(({ file, port, title }) => ({
      text: `HAProxy does not listen for visitors on port ${port} of its container (${title}). Check the \`bind\` line in ${file}.`,
      command: commandToRepair(stack.name),
    }));
}
