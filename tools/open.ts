import { poll } from "../lib/engine/poll";
import { callConfigurator } from "../lib/haproxy/client";
import { command, STACK } from "./cli/command";
import { EVERY_KIND } from "./cli/scope";
import { sendControlRequest } from "./close";
import { findLab, requireBalancer } from "./site/lab";

const RELOAD_TIMEOUT_MS = 10_000;

/**
 * A new maintenance page causes a reload, which may already have read the map file and accepts no command. So the first
 * request corrects the file for later reloads, and the second one reaches the worker that this reload starts.
 */
export async function openSite(balancer: string): Promise<void> {
  await sendControlRequest(balancer, { do: "open" });
  await poll(
    () => callConfigurator(balancer, { do: "cluster" }),
    (outcome) => "done" in outcome && outcome.cluster?.servers !== undefined,
    { everyMs: 200, withinMs: RELOAD_TIMEOUT_MS },
  );
  await sendControlRequest(balancer, { do: "open" });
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
    const balancer = requireBalancer(await findLab(await chooser.choose()));
    await openSite(balancer.id);
    console.log("The site is open.");
  },
});
