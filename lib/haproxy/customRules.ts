/** What the lines of `haproxyLines` do, and where they have to be so that they hold for all visitors. */
import type { Hidden } from "./accessGaps";
import type { OwnLines } from "./customSections";

/** The lines for each place in the template. Only `frontend`, `backend` and `others` are always present. */
export interface ArrangedLines extends OwnLines {
  /** The rules of the frontend up to its last `http-request allow`. They come before the password. */
  exemptions?: string;
  /** Lines that concern the balancer's own ports, and not the frontend of a relay. */
  frontendSettings?: string;
  /** Lines that concern the nodes of the web service, such as a timeout, and not those of other services. */
  backendSettings?: string;
}

const FRONTEND_SETTING = /^\s*(bind|guid|id|maxconn|timeout)\s/;
const BACKEND_RULE =
  /^\s*(#|$|(acl|http-request|http-response|http-after-response|tcp-response)\s)/;
const ALLOW = /^\s*http-request\s+allow\b/;

/** `http-request allow` does not skip the older keyword `redirect`, which has the same syntax. */
const splitLines = (text: string) =>
  text.split("\n").map((line) => line.replace(/^(\s*)(?=redirect\s)/, "$1http-request "));

export function arrangeLines(own: OwnLines, hasPassword: boolean): ArrangedLines {
  const frontend = splitLines(own.frontend);
  const backend = splitLines(own.backend);
  const rules = frontend.filter((line) => !FRONTEND_SETTING.test(line));
  const end = hasPassword ? rules.findLastIndex((line) => ALLOW.test(line)) + 1 : 0;
  const exemptions = rules.slice(0, end).join("\n");
  const frontendSettings = frontend.filter((line) => FRONTEND_SETTING.test(line)).join("\n");
  const backendSettings = backend.filter((line) => !BACKEND_RULE.test(line)).join("\n");
  return {
    frontend: rules.slice(end).join("\n"),
    backend: backend.filter((line) => BACKEND_RULE.test(line)).join("\n"),
    others: own.others,
    ...(exemptions && { exemptions }),
    ...(frontendSettings && { frontendSettings }),
    ...(backendSettings && { backendSettings }),
  };
}

const listStatements = (...texts: (string | undefined)[]) =>
  texts
    .flatMap((text = "") => text.split("\n"))
    .map((line) => line.replace(/(^|\s)#.*/, "").trim())
    .filter(Boolean);

/** The lines in the balancer's own sections, without comments. */
const listOwnStatements = (lines: ArrangedLines) =>
  listStatements(lines.exemptions, lines.frontend, lines.backend, lines.backendSettings);

const RULE = /^((http|tcp)-(request|response|after-response)|use_backend|default_backend|filter)\s/;
/** Actions that only change or record a request or a response. Any other one can keep a visitor out. */
const HARMLESS =
  /^http-\S+\s+(allow|capture|normalize-uri|cache-\w+|sc-\S+|track-\S+|(set|add|del|replace|unset)-\S+)(\s|$)/;

/** Whether there are rules, and whether one of them can keep a visitor out. */
export function classifyRules(lines: ArrangedLines): "none" | "harmless" | "restricting" {
  const rules = listOwnStatements(lines).filter((line) => RULE.test(line));
  if (rules.length === 0) return "none";
  return rules.every((line) => HARMLESS.test(line)) ? "harmless" : "restricting";
}

/** Matches the name of a sample fetch, but not the same word in a path or in the name of a header. */
const fetching = (names: string) => new RegExp(`(?<=[\\s\\[])(${names})(?![\\w./-])`, "i");

const READS: Record<Hidden, RegExp> = {
  address: fetching("(fc_)?src(_\\w+)?|base32\\+src|url32\\+src"),
  host: fetching("(req\\.)?f?hdr(_\\w+)?\\(host(,-?\\d+)?\\)|base(32|_\\w+)?q?"),
  path: fetching("(path|url|base)(q|32|_(beg|dir|dom|end|len|reg|sub))?|capture\\.req\\.uri"),
  tls: fetching("ssl_\\w+|(fc_)?dst(_port)?"),
  session: /^tcp-request\s+(connection|session)\s/,
  connection: /^tcp-request\s+connection\s/,
};

/** The first line that depends on each part of a request that a proxy can hide. */
export function listNeeds(lines: ArrangedLines): [need: Hidden, line: string][] {
  const all = [...listOwnStatements(lines), ...listStatements(lines.others)];
  return (Object.keys(READS) as Hidden[]).flatMap((need) => {
    const line = all.find((it) => READS[need].test(it));
    return line ? [[need, line]] : [];
  });
}

/** The lines that HAProxy accepts although they would have no effect, or would disable a rule of the balancer. */
export function listIneffective(lines: ArrangedLines): [line: string, expected: string][] {
  const own = listOwnStatements(lines);
  const checks: [lines: string[], pattern: RegExp, expected: string][] = [
    [
      own,
      /^tcp-request\s+content\s+(?!accept\b)/,
      "`http-request`, because the balancer has accepted the request before such a rule",
    ],
    [
      own,
      /\strack-sc([3-9]|\d\d)\s/,
      "track-sc0, track-sc1 or track-sc2, because the balancer uses the other counters",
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
