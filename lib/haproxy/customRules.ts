/** Classifies the custom rules of `haproxyLines`, for the checks that they apply to all visitors. */
import type { HiddenRequestPart } from "./accessGaps";
import { parseConfigLines } from "./configLines";
import type { CustomSections } from "./customSections";

/** The words of each line, separated by one space, so that the patterns below do not depend on the formatting. */
const listStatements = (...texts: (string | undefined)[]): string[] =>
  texts
    .flatMap((text = "") => parseConfigLines(text))
    .map(({ words }) => words.join(" "))
    .filter(Boolean);

/** The custom lines in the balancer's built-in sections, without comments. */
const listMainStatements = (lines: CustomSections) =>
  listStatements(lines.exemptions, lines.frontend, lines.backend, lines.backendSettings);

const RULE = /^((http|tcp)-(request|response|after-response)|use_backend|default_backend|filter)\s/;
/** Actions that only change or record a request or a response. Any other one can keep a visitor out. */
const HARMLESS =
  /^http-\S+\s+(allow|capture|normalize-uri|cache-\w+|sc-\S+|track-\S+|(set|add|del|replace|unset)-\S+)(\s|$)/;

/** Whether there are rules, and whether one of them can keep a visitor out. */
export function classifyRules(lines: CustomSections): "none" | "harmless" | "restricting" {
  const rules = listMainStatements(lines).filter((line) => RULE.test(line));
  if (rules.length === 0) return "none";
  return rules.every((line) => HARMLESS.test(line)) ? "harmless" : "restricting";
}

/** Matches the name of a sample fetch, but not the same word in a path or in the name of a header. */
const sampleFetchPattern = (names: string) =>
  new RegExp(`(?<=[\\s\\[])(${names})(?![\\w./-])`, "i");

const DEPENDENCY_PATTERNS: Record<HiddenRequestPart, RegExp> = {
  address: sampleFetchPattern("(fc_)?src(_\\w+)?|base32\\+src|url32\\+src"),
  host: sampleFetchPattern("(req\\.)?f?hdr(_\\w+)?\\(host(,-?\\d+)?\\)|base(32|_\\w+)?q?"),
  path: sampleFetchPattern(
    "(path|url|base)(q|32|_(beg|dir|dom|end|len|reg|sub))?|capture\\.req\\.uri",
  ),
  tls: sampleFetchPattern("ssl_\\w+|(fc_)?dst(_port)?"),
  session: /^tcp-request\s+(connection|session)\s/,
  connection: /^tcp-request\s+connection\s/,
};

/** For each part of a request that a proxy can hide, the first line that depends on it. */
export function listRuleDependencies(
  lines: CustomSections,
): [need: HiddenRequestPart, line: string][] {
  const statements = [...listMainStatements(lines), ...listStatements(lines.others)];
  return (Object.keys(DEPENDENCY_PATTERNS) as HiddenRequestPart[]).flatMap((need) => {
    const line = statements.find((statement) => DEPENDENCY_PATTERNS[need].test(statement));
    return line ? [[need, line]] : [];
  });
}

/** The lines that HAProxy accepts although they would have no effect, or would disable a rule of the balancer. */
export function listIneffective(lines: CustomSections): [line: string, expected: string][] {
  const mainStatements = listMainStatements(lines);
  const checks: [lines: string[], pattern: RegExp, expected: string][] = [
    [
      mainStatements,
      /^tcp-request\s+content\s+(?!accept\b)/,
      "`http-request`, because the balancer can accept a request before such a rule",
    ],
    [
      mainStatements,
      /\strack-sc([3-9]|\d\d)\s/,
      "track-sc1 or track-sc2, because the balancer uses the other counters",
    ],
    [
      listStatements(lines.exemptions, lines.frontend),
      /^stats\s+(enable|uri)\b/,
      "this line after `backend`, because the frontend would show the statistics to everybody while the site is closed",
    ],
    [
      listStatements(lines.exemptions),
      /^http-request\s+(return|use-service|cache-use)\b/,
      "this rule after the last `http-request allow`, because it would respond without asking for sitePassword",
    ],
  ];
  return checks.flatMap(([statements, pattern, expected]) =>
    statements
      .filter((statement) => pattern.test(statement))
      .map((statement): [string, string] => [statement, expected]),
  );
}
