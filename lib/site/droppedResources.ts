/** Which of a user's resources the program no longer declares, and the message that refuses to delete them. */
import { parseUrn } from "../provider/protocol";
import type { Declared } from "../pulumi/internals/runtime";
import { findHostingKey, formatInvalidSetting, type LabConfig } from "../settings/labConfig";
import { formatList } from "../text/formatList";
import { quoteForShell } from "../text/quoteForShell";

/** An image and its container often have the same name. */
export const listNames = (urns: string[]): string[] =>
  [...new Set(urns.map((urn) => parseUrn(urn).name))].sort();

/** @param recorded URNs in the state */
export function listDropped(
  recorded: string[],
  declared: Pick<Declared, "isRemote" | "urn">[],
): string[] {
  const urns = new Set(declared.map(({ urn }) => urn));
  // The provider of a remote component declares its children, so the program does not know them.
  const prefixes = declared
    .filter(({ isRemote }) => isRemote)
    .map(({ urn }) => `${urn.split("::", 3).join("::")}$`);
  const isDeclared = (urn: string) =>
    urns.has(urn) || prefixes.some((prefix) => urn.startsWith(prefix));
  return recorded.filter((urn) => !isDeclared(urn));
}

export function explainDropped(config: LabConfig, urns: string[]): string {
  const key = config.orchestrator === "swarm" ? "orchestrator" : findHostingKey(config);
  const names = formatList(listNames(urns));
  const targets = urns.map((urn) => `--target ${quoteForShell(urn)}`).join(" ");
  const allowed = `the default, because this setting skips declareLab, and the rest of index.ts does not declare ${names}`;
  return [
    formatInvalidSetting(config, key ?? "rollback", allowed),
    `To keep ${names}, move the code below "YOUR RESOURCES GO HERE" in index.ts. If a name or a parent changes, add an alias.`,
    `To delete ${names} instead: npx pulumi destroy ${targets} --stack ${config.stack}`,
  ].join("\n");
}
