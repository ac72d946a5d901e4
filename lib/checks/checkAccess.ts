/** Refuses a password or a custom rule that would not apply on every path by which visitors arrive. */
import { formatGaps, type HiddenRequestPart } from "../haproxy/accessGaps";
import { classifyRules, listIneffective, listRuleDependencies } from "../haproxy/customRules";
import type { ProxySettings } from "../haproxy/proxySettings";
import { formatInvalidSetting, type LabConfig } from "../settings/labConfig";
import { hasResource } from "../state/lookup";
import type { StackState } from "../state/stackState";

const DEPENDENCY_NAMES: Record<HiddenRequestPart, string> = {
  address: "the client's address",
  host: "the host name",
  path: "the path",
  tls: "the client's TLS connection or port",
  connection: "the client's connection",
  session: "the client's connection",
};

/** Keeps only the first two words of a custom rule, because the rest can contain a secret. */
const redactRule = (line: string) => `\`${line.split(/\s+/, 2).join(" ")} …\``;

export function checkAccess(
  config: LabConfig,
  { gaps = [], ownLines }: Pick<ProxySettings, "gaps" | "ownLines">,
): { problems: string[]; warnings: string[] } {
  const refuseLines = (expected: string) => formatInvalidSetting(config, "haproxyLines", expected);
  const bypasses = formatGaps(gaps, "bypass");
  const rules = bypasses ? classifyRules(ownLines) : "none";
  const because = `because visitors can bypass the balancer:${bypasses}`;
  const unmetNeeds = listRuleDependencies(ownLines).flatMap(([need, line]) => {
    const paths = formatGaps(gaps, need);
    const expected = `no rule on ${DEPENDENCY_NAMES[need]}, such as ${redactRule(line)}, because it would not hold for all visitors:`;
    return paths ? refuseLines(expected + paths) : [];
  });
  const problems = [
    ...unmetNeeds,
    ...listIneffective(ownLines).map(([line, expected]) =>
      refuseLines(`instead of ${redactRule(line)}: ${expected}`),
    ),
  ];
  const warnings: string[] = [];
  if (rules === "restricting") {
    problems.unshift(refuseLines(`no rule that can keep visitors out, ${because}`));
  }
  if (rules === "harmless") {
    warnings.push(`haproxyLines: these rules do not apply to all visitors, ${because}`);
  }
  if (config.sitePassword) {
    const logins = formatGaps(gaps, "login");
    if (bypasses)
      problems.unshift(formatInvalidSetting(config, "sitePassword", `nothing, ${because}`));
    if (logins) warnings.push(`sitePassword: visitors may be unable to log in:${logins}`);
  }
  return { problems, warnings };
}

/** Refuses an update that would let visitors bypass the balancer of a closed site. */
export function checkClosed(
  { gaps = [] }: Pick<ProxySettings, "gaps">,
  { proxy, resources }: Pick<StackState, "proxy" | "resources">,
): string[] {
  const hasComposeFile = hasResource({ resources }, "ComposeServices");
  // Older states do not record the gaps of a compose file.
  const mayBeOpen = proxy?.gaps ? formatGaps(proxy.gaps, "bypass") !== "" : hasComposeFile;
  const bypasses = mayBeOpen ? "" : formatGaps(gaps, "bypass");
  const help = "to accept that, first run: npx scaling-lab open";
  if (!bypasses) return [];
  return [
    `the site is closed, but after this update visitors could bypass the balancer; ${help}${bypasses}`,
  ];
}
