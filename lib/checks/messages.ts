/** Shared parts of the checks' messages. */
import { formatInvalidSetting, type LabConfig } from "../settings/labConfig";
import { formatShortList } from "../text/formatList";

/** Names a container or network that does not belong to this lab, with its stack. */
export function formatWithStack(
  { name, stack }: { name: string; stack?: string },
  config: LabConfig,
): string {
  if (!stack) return name;
  return `${name} of ${stack === config.stack ? "another checkout's " : ""}stack ${stack}`;
}

/** What is allowed for `namePrefix` if one of the site's names is taken. */
export const FREE_PREFIX = "a prefix that nothing else uses";

/**
 * Refuses a key's value if the subnet, name or address that it selects is taken.
 *
 * @param holders what has taken it; without any, there is no problem
 * @param help text to append after the holders
 */
export const listConflictErrors = (
  config: LabConfig,
  key: keyof LabConfig,
  allowed: string,
  holders: string[],
  help = "",
) =>
  holders.length > 0
    ? [formatInvalidSetting(config, key, `${allowed} (${formatShortList(holders)})${help}`)]
    : [];
