import { parse } from "yaml";
import type { ComposeModel } from "../../../../hosting/compose/model";
import { findSuccessor } from "../../../../hosting/release/order";
import { withRoles } from "../../../../hosting/release/record";

const DOCKERFILE = 'context: /shop, dockerfile_inline: "FROM debian"';
const APP = `build: { ${DOCKERFILE} }`;
const DEPENDENT = `${APP}, depends_on: { web: {} }`;
const PORT = 'ports: [{ target: 8080, published: "80" }]';

const toTarget = (name: string) =>
  `build: { ${DOCKERFILE}, target: ${name} }, depends_on: { web: {} }`;
const toProxy = (config: string) =>
  `configs: [{ source: ${config}, target: /etc/nginx/conf.d/default.conf }]`;
const toConfig = (directive: string) => ({ content: `server { location / { ${directive}; } }` });

function toRoles(services: string) {
  const model: ComposeModel = {
    name: "shop",
    services: parse(`{ web: { ${APP} }, ${services} }`, {
      uniqueKeys: false,
    }) as ComposeModel["services"],
    networks: { shared: { name: "shared", external: true } },
    configs: {
      toWeb: toConfig("proxy_pass http://web:8000"),
      toOther: toConfig("proxy_pass http://other:8000"),
      toVariable: toConfig("proxy_pass http://$target"),
      cgi: toConfig("fastcgi_pass other:9000"),
    },
  };
  return withRoles({ model, nodeServices: ["web"] }).roles;
}

function classify(services: string): string {
  const { getsRequests, stopsForRollout } = toRoles(services).other;
  if (stopsForRollout) return "stops";
  return getsRequests ? "may get requests" : "keeps running";
}

test.each([
  ["a queue worker", APP, "keeps running"],
  ["a queue worker with depends_on", DEPENDENT, "stops"],
  ["a queue worker from another target", toTarget("worker"), "keeps running"],
  ["a front proxy", `${toTarget("proxy")}, ${PORT}`, "may get requests"],
  ["a WebSocket server", `${DEPENDENT}, ${PORT}`, "may get requests"],
  ["a WebSocket server with expose", `${DEPENDENT}, expose: [6001]`, "may get requests"],
  [
    "an admin tool",
    `${DEPENDENT}, ports: [{ target: 5555, host_ip: 127.0.0.1 }]`,
    "may get requests",
  ],
  ["a job that restarts on failure", `${APP}, restart: on-failure`, "keeps running"],
  ["an asset watcher", `${APP}, command: [yarn, build, --watch]`, "keeps running"],
  ["a service with a proxy's label", `${DEPENDENT}, labels: { caddy: a.test }`, "may get requests"],
  ["a service on the host's network", `${DEPENDENT}, network_mode: host`, "may get requests"],
  ["a service in a shared network", `${DEPENDENT}, networks: { shared: null }`, "may get requests"],
])("during a rollout, %s", (_shape, service, expected) => {
  expect(classify(`other: { ${service} }`)).toBe(expected);
});

test.each([
  ["a proxy for the web service", `image: nginx, ${toProxy("toWeb")}`, "stops"],
  ["a proxy for it", `image: nginx, ${toProxy("toOther")}`, "may get requests"],
  ["a proxy for a variable", `image: nginx, ${toProxy("toVariable")}`, "may get requests"],
  ["a proxy with an unknown configuration", "image: nginx", "may get requests"],
  ["a tunnel", "image: cloudflare/cloudflared", "may get requests"],
  ["a service that depends on it", "image: tool, links: [other]", "may get requests"],
  ["a scheduler that depends on it", `${APP}, depends_on: { other: {} }`, "keeps running"],
  [
    "a service with its address",
    'image: tool, environment: { URL: "ws://other" }',
    "may get requests",
  ],
  ["a user with its name", 'image: tool, environment: { URL: "amqp://other:x@queue" }', "stops"],
])("a dependent worker beside %s", (_shape, service, expected) => {
  expect(classify(`other: { ${DEPENDENT} }, third: { ${service} }`)).toBe(expected);
});

test.each([`command: [nginx], ${toProxy("cgi")}`, "depends_on: { other: {} }"])(
  "the application itself gets requests behind an nginx from the same image, with %s",
  (nginx) => {
    expect(classify(`web: { ${APP}, ${nginx} }, other: { ${APP} }`)).toBe("may get requests");
  },
);

test.each([
  [`old: { ${APP} }`, `new: { ${APP} }`, "new"],
  [`old: { ${APP} }, new: { ${APP} }`, `new: { ${APP} }`, undefined],
  [`old: { ${APP}, expose: [1] }`, `new: { ${APP} }`, undefined],
  [`old: { ${APP}, restart: always }`, `new: { ${APP} }`, undefined],
  ["old: { image: redis }", `new: { ${APP} }`, undefined],
])("from %s to %s, the successor is: %s", (previous, next, expected) => {
  expect(findSuccessor("old", toRoles(previous), toRoles(next))).toBe(expected);
});
