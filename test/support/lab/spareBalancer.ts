/** Edits of the balancer, and what the spare balancer makes of them. */
import { createInterface } from "node:readline";
import type { Readable } from "node:stream";
import { ignoreInCleanup } from "../../../lib/engine/errors";
import { TEMPLATE } from "../../../lib/haproxy/templateLines";
import { LIGHT_LOAD, underLoad } from "../traffic/load";
import { engine, type LabCheckout, type Outcome } from "./checkout";
import { UP } from "./hangs";
import { configOnDisk, identity } from "./observe";

export const ANNOUNCED = "The changed balancer is checked on a spare balancer first.";
export const REFUSED = /fails on a spare balancer, so \S+ and its haproxy.cfg stay as they are/;
export const BALANCER_FILE = "components/loadBalancer.ts";
export const HAPROXY_SCRIPT = "images/ha/rootfs/etc/s6/haproxy/run";

export const addFrontendLine = (lab: LabCheckout, line: string) =>
  lab.edit(TEMPLATE, "  default_backend nodes", `$&\n  ${line}`);

export const addServerOptions = (lab: LabCheckout, options: string) =>
  lab.edit(TEMPLATE, "guid {{name}}", `$& ${options}`);

export const setWrongPort = (lab: LabCheckout) => lab.edit(TEMPLATE, ":{{port}}", ":8080");

export const addBalancerArguments = (lab: LabCheckout, text: string) =>
  lab.edit(BALANCER_FILE, "    } satisfies", `${text},\n$&`);

export const tryUp = (lab: LabCheckout) => lab.pulumi(...UP.slice(1), "--stack", lab.stack);

/** Runs the work, and counts the spare balancers that a site creates meanwhile. */
export async function countSpares(namePrefix: unknown, work: () => Promise<unknown>) {
  const name = `${String(namePrefix)}ha-spare`;
  const filters = { event: ["create"], container: [name] };
  const stream = (await engine.getEvents({ filters })) as Readable;
  let count = 0;
  createInterface({ input: stream })
    .on("error", ignoreInCleanup)
    .on("line", () => count++);
  await work().finally(() => stream.destroy());
  return count;
}

export async function expectNoSpareLeft(lab: LabCheckout): Promise<void> {
  expect((await lab.leftovers()).filter((name) => name.endsWith("-ha-spare"))).toEqual([]);
}

/** Expects that an update under load is refused, loses no request and leaves the balancer alone. @returns its output */
export async function expectRefusal(lab: LabCheckout): Promise<string> {
  const readBalancer = () => Promise.all([identity(lab, "ha"), configOnDisk(lab)]);
  const before = await readBalancer();
  let outcome!: Outcome;
  const update = async () => {
    outcome = await tryUp(lab);
  };
  const { lost, sent } = await underLoad(lab, update, LIGHT_LOAD);
  console.log(`${expect.getState().currentTestName}: lost ${lost.length} of ${sent}`);
  expect(outcome.output).toMatch(REFUSED);
  expect(lost).toEqual([]);
  expect(outcome.code).not.toBe(0);
  expect(await readBalancer()).toEqual(before);
  await expectNoSpareLeft(lab);
  return outcome.output;
}
