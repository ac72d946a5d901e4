/**
 * The format of the state: what the resources of plugins/lab record, and what they expect. A higher number makes older
 * versions of this program refuse the state. Raise it only if older versions could damage a newer lab.
 */
export const FORMAT = 2;

/**
 * The format, expressed as the version of plugins/lab. Pulumi records the version before it creates or changes the
 * plugin's first resource, and passes it to the plugin before each command.
 */
export const FORMAT_VERSION = `0.${FORMAT}.0`;

/** Type of the resource in which Pulumi records the version. */
export const PROVIDER_TYPE = "pulumi:providers:lab";

/** A provider function that only prepares the provider; see lib/site/startProviders.ts. */
export const START_PROVIDER = "lab:index:start";

/**
 * Checks whether this program knows the format of a state.
 *
 * @param versions the versions of plugins/lab in the state; undefined means format 1
 * @returns an error message with the remedy, if the format is newer
 */
export function refuseFormat(versions: (string | undefined)[], stack: string): string | undefined {
  const format = Math.max(...versions.map((version) => Number(version?.split(".")[1] ?? 1)), 1);
  if (format <= FORMAT) return undefined;
  return (
    `a newer version of this program deployed the site of stack ${stack} (its state has format ${format}, this version ` +
    `knows ${FORMAT}); get the newest version: in a clone with git checkout main && git pull, otherwise with npm install`
  );
}
