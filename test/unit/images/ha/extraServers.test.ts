import { isNodeServer, recordExtraServers } from "../../../../images/ha/src/extraServers";
import { parseServers } from "../../../../images/ha/src/haproxyProcess";
import { listServers } from "../../../../images/ha/src/servers";
import { needsReload } from "../../../../lib/haproxy/needsReload";
import { LAB } from "../../../support/data/labConfig";
import { renderFor } from "../../../support/data/render";

/** Renders and records a haproxy.cfg that has this line after its nodes. */
function record(nodeCount: number, line = ""): string {
  const text = renderFor({ ...LAB, nodeCount }).replace(/( {2}server s\d .*\n)+/, `$&${line}\n`);
  const nodes = ["s1", "s2", "s3"].map((name) => ({ name, address: "", port: 0 }));
  recordExtraServers(text, nodes.slice(0, nodeCount));
  return text;
}

const namesOf = (servers: { name: string }[]) => servers.map(({ name }) => name);

test.each([
  ["server sorry 192.0.2.7:80 backup", ["sorry"]],
  ["\tserver 'old.shop' shop.test:80 guid old.shop # comment", ["old.shop"]],
  ["server-template far 2 shop.test:80", ["far1", "far2"]],
  ["server-template near 4-5 shop.test:80", ["near4", "near5"]],
])("`%s` is no node, and only its own change needs a reload", (line, names) => {
  const three = record(3, line);
  const two = record(2, line);
  const without = record(2);
  expect(namesOf(listServers(two))).toEqual(["s1", "s2"]);
  const rows = ["s1", "s2", "s3", ...names].map((name) => `nodes,${name}`);
  const running = parseServers(["# pxname,svname", ...rows].join("\n"));
  expect(namesOf(running)).toEqual(["s1", "s2", "s3"]);
  expect(needsReload(two, three, isNodeServer)).toBe(false);
  expect(needsReload(without, two, isNodeServer)).toBe(true);
  expect(needsReload(two, without, isNodeServer)).toBe(true);
});

test("a node with the name of an extra server needs `haproxy -c`, and can take over the name", () => {
  const line = "server s3 192.0.2.7:80";
  expect(needsReload(record(2, line), record(3, line), isNodeServer)).toBe(true);
  expect(namesOf(listServers(record(3)))).toEqual(["s1", "s2", "s3"]);
});

test("a node of one service is an extra server in the backend of another", () => {
  const text = "backend nodes\n server s1 a:1\nbackend nodes.api\n server s1 a:1 backup";
  const backends = recordExtraServers(text, [{ name: "s1", address: "a", port: 1 }]);
  expect([...backends]).toEqual(["nodes.api"]);
  expect([isNodeServer("nodes", "s1"), isNodeServer("nodes.api", "s1")]).toEqual([true, false]);
});
