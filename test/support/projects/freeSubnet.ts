import { findFreeSubnet } from "../../../lib/checks/freePorts";
import { engine } from "../lab/checkout";

/**
 * Builds the command that gives a project its own subnet. `init` prefers the default subnet, which another test can take
 * before the site is deployed.
 */
export async function buildSubnetCommand(name: string): Promise<string> {
  return `npx pulumi config set subnet ${await findFreeSubnet(engine, name)}`;
}
