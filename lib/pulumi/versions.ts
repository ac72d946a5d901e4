/** The versions of Pulumi that this package supports. */
import * as pulumi from "@pulumi/pulumi";

/** The CLI that `npx pulumi` installs; as in tools/offline/pulumi-cli/go.mod. */
export const TESTED_CLI = "3.281.0";
/** As in package-lock.json. */
export const TESTED_SDK = "3.280.0";
/** In older CLIs, a hook that fails after a resource's creation is only a warning. */
export const OLDEST_CLI = "3.238.0";

/** An older CLI is not refused, because ordinary updates work with it. */
export async function listCliWarnings(): Promise<string[]> {
  try {
    await pulumi.requirePulumiVersion(`>=${OLDEST_CLI}`);
    return [];
  } catch (error) {
    const { message } = error as Error;
    // The oldest CLIs do not support this request, and a CLI that was compiled from source can lack a version.
    if (!/does not (satisfy|support)/.test(message))
      return [`the version of the Pulumi CLI could not be checked: ${message}`];
    return [
      `the Pulumi CLI is older than ${OLDEST_CLI}, so an update with --replace or --target-replace can exit with 0 although ` +
        "the new node is unhealthy; to upgrade it: https://www.pulumi.com/docs/iac/download-install/",
    ];
  }
}
