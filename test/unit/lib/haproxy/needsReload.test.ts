import { listOptionsToAdd, matchNodes, needsReload } from "../../../../lib/haproxy/needsReload";
import { splitServerLines } from "../../../../lib/haproxy/serverLines";

const isNode = matchNodes(["s1", "s2", "s3"]);

interface Edit {
  /** The sections above the backend. */
  sections?: string;
  /** The end of the backend's header. */
  header?: string;
  above?: string;
  /** The end of each `server` line. */
  own?: string;
  below?: string;
}

function render(count: number, { sections, header = "", above, own = "", below }: Edit = {}) {
  const servers = [1, 2, 3].slice(0, count).map((i) => `server s${i} 10.0.0.${i}:80 check ${own}`);
  return [sections, `backend nodes ${header}`, above, ...servers, below].join("\n");
}

const NAMED = "defaults a\ndefault-server fall 4\ndefaults b from a\ndefault-server rise 3";

test.each<[Edit, string]>([
  [{ above: "default-server rise 1", own: "rise 2" }, "rise 1 check rise 2"],
  [{ above: '\tdefault-server\tweight "5" # small' }, "weight 5 check"],
  [{ below: "default-server weight 5" }, "check"],
  [{ sections: "defaults\ndefault-server maxconn 7" }, "maxconn 7 check"],
  [{ sections: `${NAMED}\ndefaults` }, "check"],
  [{ sections: NAMED }, "fall 4 rise 3 check"],
  [{ sections: NAMED, header: "from a" }, "fall 4 check"],
  [{ sections: "defaults\nbackend other\ndefault-server weight 5\nbalance source" }, "check"],
  [{ above: "default-server init-addr last,libc,none resolvers docker" }, "check"],
  [{ own: "maxconn 10 guid x" }, "check maxconn 10 guid x"],
  [{ above: "balance random(3)" }, "check"],
  [{ sections: "defaults\nhash-type consistent", below: "balance source" }, "check"],
  [{ above: ".if defined(A)\nretries 2\n.endif" }, "check"],
])("with %j, the Runtime API adds a server with: %s", (edit, options) => {
  expect(needsReload(render(2, edit), render(3, edit), isNode)).toBe(false);
  const { servers } = splitServerLines(render(3, edit), isNode);
  expect(listOptionsToAdd(servers.get("s3")!).join(" ")).toBe(options);
});

test.each<Edit>([
  { above: "balance source" },
  { below: "balance static-rr\nhash-type consistent" },
  { sections: "defaults\nbalance uri" },
  { own: "agent-check agent-port 81" },
  { own: "disabled" },
  { own: "no-check" },
  { own: 'weight "$WEIGHT"' },
  { own: "cookie 'a;b'" },
  { own: "fall 2 ".repeat(30) },
  { above: "default-server max-reuse 5" },
  { above: ".if defined(A)\ndefault-server weight 5\n.endif" },
  { sections: `${NAMED}\n.if defined(A)\ndefaults\n.endif` },
])("with %j, only adding a server needs a reload", (edit) => {
  expect(needsReload(render(2, edit), render(3, edit), isNode)).toBe(true);
  expect(needsReload(render(3, edit), render(2, edit), isNode)).toBe(false);
  expect(needsReload(render(2, edit), render(2, edit), isNode, ["s1"])).toBe(true);
});

test.each([
  ["an option", render(2, { own: "maxconn 10" })],
  ["a server in another backend", render(2, { below: "backend b\nserver s3 10.0.0.3:80 check" })],
  ["a server that is no node", render(2, { below: "server sorry 10.0.0.9:80 check" })],
  ["a node without a check", render(3).replace("3:80 check", "3:80")],
])("adding %s needs a reload", (_, after) => {
  expect(needsReload(render(2), after, isNode)).toBe(true);
});

test("so does moving the servers above a `default-server` line", () => {
  const line = "default-server weight 5";
  const before = render(2, { above: `\n${line}` });
  expect(needsReload(before, render(2, { below: `${line}\n` }), isNode)).toBe(true);
});

test("another port needs a reload, unless a rollout replaces the nodes", () => {
  const moved = render(2).replaceAll(":80", ":81");
  expect(needsReload(render(2), moved, isNode)).toBe(true);
  expect(needsReload(render(2), moved, isNode, ["s1", "s2"])).toBe(false);
});
