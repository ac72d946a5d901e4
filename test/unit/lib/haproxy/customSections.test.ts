import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { listServers } from "../../../../images/ha/src/servers";
import { isNodeServer } from "../../../../images/ha/src/extraServers";
import { needsReload } from "../../../../lib/haproxy/needsReload";
import {
  classifyRules,
  listIneffective,
  listRuleDependencies,
} from "../../../../lib/haproxy/customRules";
import type { CustomSections } from "../../../../lib/haproxy/customSections";
import { planTopology } from "../../../../lib/plan/planTopology";
import type { LabConfig } from "../../../../lib/settings/labConfig";
import { LAB } from "../../../support/data/labConfig";
import { fc } from "../../../support/data/random";
import { renderFor } from "../../../support/data/render";

const folder = mkdtempSync(join(tmpdir(), "custom-rules-"));
afterAll(() => rmSync(folder, { recursive: true }));

function configWith(content: string | Buffer, hasPassword = false): LabConfig {
  const haproxyLines = join(folder, "rules.cfg");
  writeFileSync(haproxyLines, content);
  return { ...LAB, haproxyLines, sitePassword: hasPassword ? "correct horse" : "" };
}

const place = (content: string | Buffer, hasPassword = false): CustomSections =>
  planTopology(configWith(content, hasPassword)).balancer.proxy.ownLines;

const NOTHING: CustomSections = { frontend: "", backend: "", others: "" };
const DENY = "http-request deny if { path_beg /internal }";
const ALLOW = "http-request allow if { path /webhook }";

test("an indented file reaches haproxy.cfg with its comments, blank lines and spacing", () => {
  const text = `# for everyone
frontend

  # the payment provider
\t${ALLOW}
  timeout client  5m # uploads
  redirect prefix /new if { path /old }

backend
# headers
    http-response set-header x-a "b # c"
  no option redispatch

backend sorry # static
  server other 10.0.0.1:80
frontend
  ${DENY}

`;
  expect(place(text, true)).toEqual({
    exemptions: `  # the payment provider\n\t${ALLOW}`,
    frontend: `  http-request redirect prefix /new if { path /old }\n\n  ${DENY}`,
    frontendSettings: "  timeout client  5m # uploads",
    backend: '# headers\n    http-response set-header x-a "b # c"\n',
    backendSettings: "  no option redispatch",
    others: "backend sorry # static\n  server other 10.0.0.1:80",
  });
});

test.each<[string, string | Buffer]>([
  ["no indentation", `frontend\n${DENY}`],
  ["an indented header", `  frontend\n  ${DENY}`],
  ["a comment after the header", `frontend # visitors\n  ${DENY}`],
  ["a comment directly after the header", `frontend#visitors\n  ${DENY}`],
  ["a quoted header", `"frontend"\n  ${DENY}`],
  ["Windows line ends", `frontend\r\n  ${DENY}\r\n`],
  ["only carriage returns", `frontend\r  ${DENY}\r`],
  ["a byte order mark", `\ufeff# rules\nfrontend\n  ${DENY}`],
  ["UTF-16", Buffer.from(`\ufefffrontend\r\n  ${DENY}\r\n`, "utf16le")],
  ["Latin-1 in a comment", Buffer.from(`# Büro\nfrontend\n  ${DENY}`, "latin1")],
])("a rule in a file with %s goes into the frontend", (_, content) => {
  expect(place(content)).toEqual({ ...NOTHING, frontend: `  ${DENY}` });
});

test("a file in UTF-16 without a byte order mark is refused by name", () => {
  const content = Buffer.from(`# Rules\nfrontend\n  ${DENY}`, "utf16le");
  expect(() => place(content)).toThrow(/haproxyLines: .*: .*save the file as UTF-8/);
});

test.each(["backend files", "cache pages", "crt-store", "global", "userlist staff"])(
  "an indented `%s` begins a section",
  (header) => {
    expect(place(`frontend\n  ${header}\n  a setting`)).toEqual({
      ...NOTHING,
      others: `${header}\n  a setting`,
    });
  },
);

test.each<[string, string[]]>([
  ['http-request deny if { hdr(x-a) "a #b" } { src 192.0.2.1 }', ["address"]],
  ["http-request deny if { hdr(x-a) 'a #b\\' } { src 192.0.2.1 }", ["address"]],
  ['http-request deny if { hdr(x-a) "a\\" #b" } { src 192.0.2.1 }', ["address"]],
  ["http-request deny if { hdr(x-a) a\\ \\#b } { src 192.0.2.1 }", ["address"]],
  ['http-request deny if { "src" 192.0.2.1 }', ["address"]],
  ["http-request deny if { \\x73rc 192.0.2.1 }", ["address"]],
  ["http-request deny# if { src 192.0.2.1 }", []],
  ["http-request deny if { hdr(x-a) a\\\\ }# { src 192.0.2.1 }", []],
])("%s depends on %j", (line, parts) => {
  const dependencies = listRuleDependencies(place(`frontend\n  ${line}`));
  expect(dependencies.map(([part]) => part)).toEqual(parts);
});

describe("a conditional block stays whole", () => {
  const wrap = (...lines: string[]) =>
    ["  .if feature(OPENSSL)", ...lines.map((line) => `  ${line}`), "  .endif"].join("\n");

  test.each<[string, keyof CustomSections, string]>([
    ["frontend", "frontend", wrap(DENY, ".else", ".if 1", DENY, ".endif")],
    ["frontend", "frontendSettings", wrap("maxconn 10")],
    ["frontend", "exemptions", wrap(DENY, ALLOW)],
    ["backend", "backend", wrap(DENY)],
    ["backend", "backendSettings", wrap("retries 2", ".elif 1", "retries 3")],
    ["frontend", "others", ".if 1\nbackend a\n.else\nbackend b\n.endif\n# the end"],
    ["", "others", '.if !version_atleast(3.0)\n.alert "too old"\n.endif'],
  ])("under %j, in the position %s", (header, position, block) => {
    expect(place(`${header}\n${block}`, true)).toEqual({ ...NOTHING, [position]: block });
  });
});

test.each([
  ["  http-request deny", "a line `frontend` or `backend` before the others (line 1)"],
  ["backend\n'server'\ts9 10.0.0.1:80", "no server in the nodes' own backend"],
  ['frontend\n\nhttp-request return string "secret', "a closing quote (line 3)"],
  [`frontend\n.if 1\n${DENY}`, "`.endif` for each `.if` (line 2)"],
  [`frontend\n${DENY}\n.endif`, "`.if` before `.endif` (line 3)"],
  [`.if 1\nfrontend\n${DENY}\n.endif`, "`frontend` before `.if`"],
  [`backend\n.if 1\n${DENY}\nretries 2\n.endif`, "one block for line 3 and another for line 4"],
  [`frontend\n.if 1\n${ALLOW}\n${DENY}\n.endif`, "one block for line 3 and another for line 4"],
  [`frontend\n.if 1\n${DENY}\nbackend a\n.endif`, "one block for line 3 and another for line 4"],
  [`frontend\n.if 1\nbackend a\n.endif\n${DENY}`, "before the others (line 5)"],
  [`frontend\n.if 1\nbackend a\n.else\n${DENY}\n.endif`, "before the others (line 5)"],
])("the custom rules %j are refused", (text, expected) => {
  expect(() => place(text, true)).toThrow(/haproxyLines: got ".*, expected (?!.*secret)/);
  expect(() => place(text, true)).toThrow(expected);
});

test("the configurator finds exactly the nodes, whatever the indentation of the custom rules", () => {
  const config = configWith(`backend\n${DENY}\n  backend files\n  server files 192.0.2.7:80`);
  const text = renderFor({ ...config, nodeCount: 2 });
  expect(listServers(text).map(({ name }) => name)).toEqual(["s1", "s2"]);
  expect(needsReload(text, renderFor({ ...config, nodeCount: 3 }), isNodeServer)).toBe(false);
});

describe("reformatting a file", () => {
  /** Each of these is a few lines without quotes or comments. */
  const PARAGRAPHS = [
    "frontend",
    "backend",
    "backend files\nserver files 192.0.2.7:80",
    "cache pages\ntotal-max-size 4",
    DENY,
    ALLOW,
    "acl office src 192.0.2.0/24",
    "redirect scheme https unless { ssl_fc }",
    "http-request return status 200 if { hdr(host) a.test }",
    "http-request track-sc4 src",
    "http-response set-header x-a b",
    "tcp-request connection reject",
    "tcp-request content reject",
    "use_backend files",
    "stats enable",
    "timeout client 5m",
    "no option redispatch",
    "default option redispatch",
    `.if feature(OPENSSL)\n${DENY}\n.endif`,
  ];
  const COMMENTS = ["", "", "#note", " # it's backend x", '\t#" http-request allow if { src a }'];
  const ENCODERS: Record<string, (text: string) => Buffer> = {
    "UTF-8": (text) => Buffer.from(text),
    "UTF-8 with BOM": (text) => Buffer.from(`\ufeff${text}`),
    "UTF-16LE": (text) => Buffer.from(`\ufeff${text}`, "utf16le"),
    "UTF-16BE": (text) => Buffer.from(`\ufeff${text}`, "utf16le").swap16(),
  };

  const lineStyle = fc.record({
    indent: fc.constantFrom("", " ", "    ", "\t"),
    space: fc.constantFrom(" ", "\t", "  "),
    quote: fc.constantFrom("", "", '"', "'"),
    comment: fc.constantFrom(...COMMENTS),
    lineEnd: fc.constantFrom("\n", "\r\n", "\n\n", "\r\n# frontend\r\n", "\n \t\n"),
  });
  const file = fc.record({
    first: fc.constantFrom("frontend", "backend"),
    paragraphs: fc.array(fc.constantFrom(...PARAGRAPHS), { maxLength: 10 }),
    styles: fc.array(lineStyle, { minLength: 1, maxLength: 10 }),
    encoding: fc.constantFrom(...Object.keys(ENCODERS)),
    hasPassword: fc.boolean(),
  });

  /** Undoes the styles above, without the reader under test. */
  const listPlainLines = (text: string): string[] =>
    text
      .split("\n")
      .map((line) => line.replace(/#.*|["']/g, "").replace(/\s+/g, " "))
      .map((line) => line.trim())
      .filter(Boolean);

  function summarize(sections: CustomSections) {
    const positions = Object.entries(sections) as [string, string][];
    return {
      lines: positions.flatMap(([position, text]) =>
        listPlainLines(text).map((line) => `${position}: ${line}`),
      ),
      rules: classifyRules(sections),
      dependencies: listRuleDependencies(sections),
      ineffective: listIneffective(sections),
    };
  }

  test("changes neither the position nor the classification of any rule", async () => {
    const property = fc.property(file, ({ first, paragraphs, styles, encoding, hasPassword }) => {
      const lines = [first, ...paragraphs].flatMap((paragraph) => paragraph.split("\n"));
      const conventional = lines.map((line) =>
        /^(frontend|backend|cache)\b/.test(line) ? line : `  ${line}`,
      );
      const reformatted = lines.map((line, index) => {
        const { indent, space, quote, comment, lineEnd } = styles[index % styles.length];
        const words = line.split(" ").map((word) => quote + word + quote);
        return indent + words.join(space) + comment + lineEnd;
      });
      expect(summarize(place(ENCODERS[encoding](reformatted.join("")), hasPassword))).toEqual(
        summarize(place(conventional.join("\n"), hasPassword)),
      );
    });
    await fc.assert(property, { numRuns: 300 });
  });
});
