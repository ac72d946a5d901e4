import { splitCustomSections } from "../../../../lib/haproxy/customSections";
import { renderHaproxyConfig } from "../../../../lib/haproxy/render";
import { readTemplate } from "../../../../lib/haproxy/template";
import { planCheckConnection } from "../../../../lib/plan/checkConnection";
import { serversOf } from "../../../../lib/plan/topology";
import { LAB, planLab, SWARM_LAB } from "../../../support/data/labConfig";

function renderConnect(rules: string, config = LAB): string {
  const planned = planLab(config);
  planned.balancer.proxy.ownLines = splitCustomSections(rules);
  const topology = planCheckConnection(planned);
  const text = renderHaproxyConfig(readTemplate(), topology.balancer.proxy, serversOf(topology));
  return /^ +http-check connect (.*)/m.exec(text)![1];
}

test.each([
  ["weight 2", "default linger"],
  ["ssl verify none", "default linger"],
  ["ssl check-ssl", "default linger"],
  ["proto h2", "default linger"],
  ["proto h2 check-proto h2", "default linger"],
  ["send-proxy-v2 check-send-proxy", "default linger"],
  ["proto h2 port 8081", "linger"],
  ["addr 10.0.0.1", "linger"],
  ["check-ssl", "linger"],
  ["check-send-proxy", "linger"],
  ["check-proto h2", "linger"],
])("with `default-server %s`, the check connects with `%s`", (options, expected) => {
  for (const config of [LAB, SWARM_LAB]) {
    expect(renderConnect(`backend\n  default-server ${options}`, config)).toBe(expected);
  }
});

test("the check port of another server changes nothing", () => {
  expect(renderConnect("backend files\n  server files a:1 check port 2")).toBe("default linger");
});
