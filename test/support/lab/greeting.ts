/** The greeting of the example application, which tells its versions apart. */
import type { LabCheckout } from "./checkout";
import { get, portOf } from "./observe";

export const APP_FILE = "images/webapp/src/app.ts";

export const setGreeting = (lab: LabCheckout, hello: string) =>
  lab.edit(APP_FILE, /hello: "\w+"/, `hello: "${hello}"`);

/** The greeting of each node, read from the node's own port. */
export async function readGreetings(lab: LabCheckout, nodes: string[]): Promise<string[]> {
  const ports = nodes.map((name) => portOf(lab, "nodePorts") + Number(name.slice(1)) - 1);
  const responses = await Promise.all(ports.map((port) => get(port)));
  return responses.map(({ body }) => (JSON.parse(body) as { hello: string }).hello);
}
