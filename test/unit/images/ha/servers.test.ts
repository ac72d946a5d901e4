import { isNodeServer } from "../../../../images/ha/src/extraServers";
import { listServers } from "../../../../images/ha/src/servers";
import { needsReload } from "../../../../lib/haproxy/needsReload";
import { renderFor } from "../../../support/data/render";
import { LAB, SWARM_LAB } from "../../../support/data/labConfig";

const [two, three, ten] = [2, 3, 10].map((nodeCount) => renderFor({ ...LAB, nodeCount }));

test("only the servers of the backend are listed, in the order of the file", () => {
  expect(listServers(two)).toEqual([
    { name: "s1", address: "10.20.30.11", port: 8000 },
    { name: "s2", address: "10.20.30.12", port: 8000 },
  ]);
  expect(
    listServers("backend nodes\n  # server s8 10.0.0.8:8\nbackend b\n  server s5 a:5"),
  ).toEqual([]);
});

const [s1, s2] = two.split("\n").filter((line) => line.startsWith("  server s"));
const onSwarm = [2, 3].map((nodeCount) => renderFor({ ...SWARM_LAB, nodeCount }));

test.each<[string, string, string, boolean]>([
  ["nothing", two, two, true],
  ["eight new servers", two, ten, true],
  ["eight removed servers", ten, two, true],
  ["one server instead of another", two.replace(`${s1}\n`, ""), two.replace(`${s2}\n`, ""), true],
  ["a line of the template", two, two.replace(/^ {2}balance .*/m, "  balance hdr(X-Test)"), false],
  ["the argument of a server", two, two.replace("check inter 500", "check inter 501"), false],
  ["the address of a server", two, two.replace("10.20.30.11:", "10.20.30.19:"), false],
  ["all arguments and a new server", two, three.replaceAll("fall 2", "fall 3"), false],
  ["the server of another section", two, two.replace("server cli /run", "server cli /tmp"), false],
  ["a new server with a host name", onSwarm[0], onSwarm[1], false],
  ["a removed server with a host name", onSwarm[1], onSwarm[0], true],
])("the Runtime API can apply a difference in %s: %s", (_what, before, after, isServersOnly) => {
  expect(needsReload(before, after, isNodeServer)).toBe(!isServersOnly);
});
