/** Runs shell commands with plain `pulumi` in a lab's copy, with the empty passphrase and without questions. */
import type { LabCheckout, Outcome } from "./checkout";

export const attempt = (lab: LabCheckout, command: string): Promise<Outcome> =>
  lab.shell(`export PULUMI_SKIP_CONFIRMATIONS=true PULUMI_CONFIG_PASSPHRASE=\n${command}`);

/** @returns the output @throws if the command fails */
export async function run(lab: LabCheckout, command: string): Promise<string> {
  const { code, output } = await attempt(lab, command);
  if (code !== 0) throw new Error(`${command} exited with ${code}:\n${output}`);
  return output;
}
