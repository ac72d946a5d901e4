import { poll } from "../lib/engine/poll";
import { callConfigurator } from "../lib/haproxy/client";
import { command, STACK } from "./cli/command";
import { EVERY_KIND } from "./cli/scope";
import { sendControlRequest } from "./close";
import { findLab, requireBalancer } from "./site/lab";
import type { Stack } from "./stack/stack";

const RELOAD_TIMEOUT_MS = 10_000;

/**
 * A new maintenance page causes a reload, which may already have read the map file and accepts no command. So the first
 * request corrects the file for later reloads, and the second one reaches the worker that this reload starts.
 */
export async function openSite(stack: Stack): Promise<void> {
  await sendControlRequest(stack, { do: "open" });
  const balancer = requireBalancer(await findLab(stack));
  await poll(
    () => callConfigurator(balancer.id, { do: "cluster" }),
    (outcome) => "done" in outcome && outcome.cluster?.servers !== undefined,
    { everyMs: 200, withinMs: RELOAD_TIMEOUT_MS },
  );
  await sendControlRequest(stack, { do: "open" });
}

export default command({
  about: "Opens a closed site again.",
  supports: {
    ...EVERY_KIND,
    swarm: {
      instead: "Its site cannot be closed. If visitors get errors, run: npx scaling-lab status",
    },
  },
  touches: ["balancer"],
  options: { stack: STACK },
  async run(_values, _operands, { chooser }) {
    await openSite(await chooser.choose());
    console.log("The site is open.");
  },
});
