import type { ComposeApp } from "../../../../hosting/compose/app";
import type { Service } from "../../../../hosting/compose/model";
import { planVisitorPath } from "../../../../hosting/migration/planVisitorPath";

const SITE = `server { server_name shop.test *.shop.test;
  location /api/ { proxy_pass http://api; } location / { proxy_pass http://web; } }`;
const ports = [{ target: 443, published: "8443" }];
const nginx = { image: "nginx", configs: [{ source: "site", target: "/etc/nginx/conf.d/a.conf" }] };
const labels = { "traefik.http.routers.a.rule": "Host(`outer.test`)" };
const traefik = { image: "traefik", command: ["--providers.docker"], ports };

/** The requests over TLS, or what cannot be tried. */
function plan(others: Record<string, Service>, service = "web") {
  const services = { web: {}, api: {}, ...others };
  const model = { name: "shop", services, configs: { site: { content: SITE } } };
  const path = planVisitorPath({ model, service } as unknown as ComposeApp, ["web", "api"]);
  const requests = path?.proxies.flatMap((proxy) =>
    proxy.visits
      .filter(({ isTls }) => isTls)
      .map((visit) => `${proxy.service} ${visit.host}:${visit.port}${visit.path}`),
  );
  return path?.outside ?? requests?.join(", ");
}

test.each<[string, Record<string, Service>, string?, string?]>([
  ["no proxy", {}, undefined, undefined],
  ["nginx", { gate: { ...nginx, ports } }, "gate shop.test:443/", "gate shop.test:443/api/"],
  [
    "nginx behind Traefik",
    { gate: { ...nginx, labels }, traefik },
    "traefik outer.test:443/",
    "traefik outer.test:443/",
  ],
  ["an unread proxy", { gate: { image: "caddy", ports } }, "gate localhost:443/", undefined],
  ["a tunnel", { cf: { image: "cloudflare/cloudflared" } }, "the tunnel cf", undefined],
  [
    "another project's Traefik",
    { web: { labels } },
    "the proxy that reads the labels of web",
    undefined,
  ],
])(
  "the requests that try the paths of the web service and a route, with %s",
  (_, services, web, api) => {
    expect([plan(services), plan(services, "api")]).toEqual([web, api]);
  },
);
