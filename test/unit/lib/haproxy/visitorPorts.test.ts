import { findPortProblem, listPortsToBind } from "../../../../lib/haproxy/visitorPorts";
import { LAB, planLab, SWARM_LAB } from "../../../support/data/labConfig";
import { renderFor } from "../../../support/data/render";

const [HTTP] = listPortsToBind();
const PUBLIC = { ...LAB, domain: "shop.test", publishAddress: "0.0.0.0,::", sitePassword: "x" };
const NODES = "\nbackend nodes\n server s1 a:1";
const withBind = (line: string) => `frontend web\n${line}\n default_backend nodes${NODES}`;
const withRule = (line: string) => renderFor(PUBLIC).replace("default_backend nodes", line);

test.each([
  ["the lab", LAB, [80]],
  ["a Swarm", SWARM_LAB, [80]],
  ["a public site", PUBLIC, [80, 443, 6080, 6443]],
  ["shared ports", { ...PUBLIC, sharePorts: true }, [80, 443]],
])("the template serves all ports of %s", (_, config, expected) => {
  const ports = listPortsToBind(planLab(config).balancer.proxy);
  expect(ports.map(({ port }) => port)).toEqual(expected);
  expect(ports.flatMap((port) => findPortProblem(renderFor(config), port) ?? [])).toEqual([]);
});

test.each([
  "bind *:80",
  "bind 0.0.0.0:80 name web",
  "bind :::80 v4v6",
  "bind [::]:80",
  "bind ipv4@:80",
  "bind tcp4@ha:80",
  "bind 127.0.0.1:81,:80",
  "bind :81\nbind :80",
  "bind :79-81",
  "\tbind\t':80'# comment\r",
  'bind ":${PORT-80}"',
  "bind fd@3",
  ".if defined(A)\ndisabled\n.else\nbind :80\n.endif",
])("%j binds the port", (line) => {
  expect(findPortProblem(withBind(line), HTTP)).toBeUndefined();
});

test.each([
  "bind :8080",
  "bind :81-90",
  "# bind :80",
  "bind",
  "bind 127.0.0.1:80",
  "bind ipv6@[::1]:80",
  "bind quic4@:80",
  "bind /run/80",
  "bind :80\ndisabled",
])("%j does not bind the port", (line) => {
  expect(findPortProblem(withBind(line), HTTP)).toMatch(/cfg\.hbs: no frontend .* `bind :80`/);
});

test.each([
  "use_backend nodes if { path_beg / }",
  "use_backend %[req.hdr(host)]",
  "use_backend closed-site",
  "http-request deny",
  "http-request deny if TRUE",
  'http-request return status 200 content-type text/plain string "back if we can"',
  "redirect prefix https://other.test",
  "tcp-request connection reject",
])("%j can replace the default backend", (line) => {
  expect(findPortProblem(withRule(line), HTTP)).toBeUndefined();
});

test.each([
  "listen web\n bind :80\n server s1 a:1",
  "defaults\n default_backend nodes\nfrontend web\n bind :80",
  "defaults a\n default_backend nodes\ndefaults b from a\ndefaults\nfrontend web from b\n bind :80",
  "frontend web\n bind :80\n redirect scheme https if !{ ssl_fc }",
  "frontend web\n bind :80\n errorfile 503 /page",
  "frontend web\n bind :80\n default_backend page\nbackend page",
])("%j serves", (text) => {
  expect(findPortProblem(text + NODES, HTTP)).toBeUndefined();
});

test.each([
  ["no default backend", withRule("")],
  ["a misspelt backend", withRule("default_backend node")],
  ["a rule for one path", withRule("http-request deny if { path /internal }")],
  ["only a route", `${withRule("use_backend nodes.api if { path /api }")}\nbackend nodes.api`],
  ["only a custom route", `${withRule("use_backend files if { path /a }")}\nbackend files`],
  ["no servers", renderFor(LAB).replace(/server s\d .*/g, "")],
  ["the wrong defaults", withRule("").replace("\ndefaults\n", "$& default_backend nodes\n")],
])("with %s, the port leads to no backend", (_, text) => {
  expect(findPortProblem(text, HTTP)).toMatch(/port 80 .* `frontend localnodes` needs `default_b/);
});
