import { listTemplateWarnings } from "../../../../lib/checks/templateWarnings";
import { LAB } from "../../../support/data/labConfig";
import { renderFor } from "../../../support/data/render";

type Edit = [from: RegExp, to: string];

const warn = (edits: Edit[], config = LAB) =>
  listTemplateWarnings(
    edits.reduce((text, [from, to]) => text.replace(from, to), renderFor(config)),
    ["s1", "s2"],
  );

const inFrontend = (line: string): Edit => [/^frontend localnodes.*/m, `$&\n${line}`];
const inBackend = (line: string): Edit => [/^backend nodes/m, `$&\n${line}`];
const afterServers = (line: string): Edit => [/^ +server s2 .*/m, `$&\n${line}`];
const onServer = (options: string): Edit => [/guid s2/, `$& ${options}`];
const connect = (options: string): Edit => [
  /http-check connect .*/,
  `http-check connect ${options}`,
];

test.each<[string, ...Edit[]]>([
  ["set stickySessions false", inBackend("cookie MINE insert")],
  ["no longer named localnodes", [/^frontend localnodes/m, "frontend web"]],
  ["set healthPath PATH", [/option httpchk/, "$& HEAD /"]],
  ["add `check-send-proxy`", onServer("send-proxy")],
  ["has `send-proxy-v2`", inBackend("default-server send-proxy-v2")],
  ["Then remove the option", onServer("send-proxy check-send-proxy"), connect("linger")],
  ["Use `track-sc1`", inFrontend("http-request track-sc0 src")],
  ["Use `track-sc1`", inFrontend("tcp-request connection track-sc0 src")],
  ["Use `track-sc1`", [/^ +use-server .*/m, "$&\nhttp-request track-sc0 src"]],
  ["Use `track-sc1`", inBackend("http-response track-sc0 status")],
  ["cuts the open requests", onServer("on-marked-down shutdown-sessions")],
  ["cuts the open requests", inBackend("default-server on-marked-down shutdown-sessions")],
  ["with `daemon`", [/^global/m, "$&\ndaemon"]],
])("the only warning says %j", (text, ...edits) => {
  expect(warn(edits)).toEqual([expect.stringContaining(text)]);
});

test.each<[string, ...Edit[]]>([
  ["the lab's own template"],
  ["a cookie after the built-in one", [/^ +cookie SERVERID .*/m, "$&\ncookie MINE insert"]],
  ["`option httpchk` after `http-check send`", afterServers("option httpchk HEAD /")],
  ["`option httpchk` alone", [/option httpchk/, "$& HEAD /"], [/http-check send .*/, ""]],
  ["a check with the PROXY protocol", onServer("send-proxy check-send-proxy")],
  ["a rule that connects with the PROXY protocol", onServer("send-proxy"), connect("send-proxy")],
  ["an option that is reset", onServer("send-proxy no-send-proxy")],
  ["counter 1", inFrontend("http-request track-sc1 src")],
  ["counter 0 in a comment", inFrontend("# http-request track-sc0 src")],
  ["counter 0 in another frontend", [/$/, "frontend other\nhttp-request track-sc0 src"]],
  [
    "options of another server",
    [/$/, "backend b\nserver a a:1 send-proxy on-marked-down shutdown-sessions"],
  ],
])("%s gets no warning", (_case, ...edits) => {
  expect(warn(edits)).toEqual([]);
});

test("a cookie gets no warning without sticky sessions", () => {
  expect(warn([inBackend("cookie MINE insert")], { ...LAB, stickySessions: false })).toEqual([]);
});
