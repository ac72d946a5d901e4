import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { ComposeModel, Service } from "../../../../hosting/compose/model";
import { findFrontProxies, readProxy } from "../../../../hosting/frontProxy/detect";
import { listTargets } from "../../../../hosting/migration/behindProxy";
import { deriveSiteSettings } from "../../../../hosting/migration/deriveSettings";
import { leaveFiles, listStrayFiles } from "../../../support/data/strayFiles";

const app: Service = { build: { context: "/shop" }, expose: [3000] };
const ports = [{ target: 80, published: "80" }];

/** A site whose proxy has its configuration in the compose file. */
const site = (
  image: string,
  target: string,
  content: string,
  overrides: object = {},
): ComposeModel => ({
  name: "shop",
  services: {
    app,
    api: app,
    proxy: { image, ports, configs: [{ source: "file", target }], ...overrides },
  },
  configs: { file: { content } },
  networks: { own: { name: "shop_own" }, all: { name: "all", external: true } },
});
const nginx = (content: string, overrides?: object) =>
  site("nginx:1.27", "/etc/nginx/conf.d/default.conf", content, overrides);
const caddy = (content: string) => site("caddy:2", "/etc/caddy/Caddyfile", content);
const traefik = (flags: string[], labels: object, others: object = {}): ComposeModel => {
  const command = ["--providers.docker=true", "--entrypoints.web.address=:80", ...flags];
  const proxy = { image: "traefik:v3", ports, command };
  const shop = {
    ...app,
    labels: { "traefik.http.routers.a.rule": "Host(`a.example`)", ...labels },
  };
  return { name: "shop", services: { app: shop, api: { ...app, ...others }, proxy } };
};

const PASS = "proxy_pass http://app:3000;";
const TYPICAL = `# It's the usual one.
map $http_upgrade $connection_upgrade { default upgrade; '' close; }
upstream shop { server app:3000; keepalive 8; }
server {
  listen 80 default_server; listen [::]:80;
  server_name shop.example www.shop.example;
  client_max_body_size 20m;
  location / {
    proxy_pass http://shop; # don't change
    proxy_http_version 1.1;
    proxy_set_header Host $host;
    proxy_set_header X-Real-IP $remote_addr;
    proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
    proxy_set_header X-Forwarded-Proto $scheme;
    proxy_set_header Upgrade $http_upgrade;
    proxy_set_header Connection $connection_upgrade;
    proxy_read_timeout 300s;
  }
  location /socket.io/ { ${PASS} }
  error_page 500 502 503 504 /50x.html;
  location = /50x.html { root /usr/share/nginx/html; }
}`;

test.each<[string, ComposeModel]>([
  ["nginx", nginx(TYPICAL)],
  ["nginx with Windows line endings", nginx(TYPICAL.replaceAll("\n", "\r\n"))],
  [
    "nginx with a whole file",
    site("nginx", "/etc/nginx/nginx.conf", `events {} http { ${TYPICAL} }`),
  ],
  ["Caddy", caddy(":80 {\n\treverse_proxy app:3000\n}\n")],
  ["Caddy without braces", caddy("http://shop.example\r\n\r\nreverse_proxy app:3000")],
  ["Traefik", traefik([], { "traefik.http.services.a.loadbalancer.server.port": "3000" })],
])("the balancer replaces %s if it only forwards requests", (_, model) => {
  expect(readProxy(model, "proxy")).toEqual({ service: "app", extras: [] });
  expect(findFrontProxies(model, "app", 80)).toEqual({ proxy: [] });
  expect(findFrontProxies(model, "app", 8080)).toEqual({});
  const settings = { appService: "app", replacedProxy: "proxy", httpPort: 80 };
  expect(deriveSiteSettings(model).settings).toMatchObject(settings);
});

const inSite = (lines: string) => nginx(`server { location / { ${PASS} }\n${lines}\n}`);

test.each<[string, ComposeModel, string | undefined]>([
  [
    "passwords, blocked addresses and headers",
    nginx(`server { location / { ${PASS}
auth_basic "a; b"; deny 192.0.2.1;
proxy_set_header Key "secret; secret";
} }
map $arg_key $ok { secret 1; }`),
    "file:2 auth_basic, file:2 deny, file:3 proxy_set_header, file:5 map",
  ],
  [
    "certificates, static files and redirects",
    inSite("listen 443 ssl;\nlocation ~ \\.css$ { root /site; }\nreturn 301 https://$host;"),
    "file:2 listen, file:3 location, file:4 return",
  ],
  [
    "another path",
    nginx("server { location / { proxy_pass http://app:3000/x/; } }"),
    "file:1 proxy_pass",
  ],
  [
    "a second service",
    inSite("location /api/ { proxy_pass http://api:3000; }"),
    "file:1 to:app, file:2 to:api",
  ],
  ["hidden paths", nginx(`server { location /shop/ { ${PASS} } }`), "file:1 server"],
  [
    "its mounts, entrypoint and networks",
    nginx(TYPICAL, { volumes: [{ target: "/a" }], entrypoint: ["/b"], networks: { all: null } }),
    "proxy /a, proxy entrypoint, proxy networks:all",
  ],
  [
    "its image's welcome page",
    site("nginx", "/etc/nginx/conf.d/shop.conf", TYPICAL),
    "proxy image: default.conf",
  ],
  ["an empty file", nginx(""), "proxy unread"],
  [
    "certificates and passwords of Caddy",
    caddy("shop.example {\n}\n:80 {\nreverse_proxy app:3000\nbasic_auth {\nme secret\n}\n}"),
    "file:1 shop.example, file:5 basic_auth",
  ],
  [
    "certificates and passwords of Traefik",
    traefik(["--certificatesresolvers.a.acme.email=me@example.com"], {
      "traefik.http.middlewares.a.basicauth.users": "me:secret",
    }),
    "proxy --certificatesresolvers.a.acme.email, app traefik.http.middlewares.a.basicauth.users",
  ],
  [
    "a second service of Traefik",
    traefik([], {}, { labels: { "traefik.enable": "true" } }),
    "app to:app, api to:api",
  ],
  ["a configuration format that is not analyzed", site("haproxy:3", "/haproxy.cfg", ""), undefined],
])("a proxy stays because of %s", (_, model, extras) => {
  expect(readProxy(model, "proxy")?.extras.join(", ")).toBe(extras);
  expect(deriveSiteSettings(model).settings).not.toHaveProperty("replacedProxy");
});

test("the balancer replaces a proxy only for the service behind it", () => {
  const model = caddy(":80 {\n\treverse_proxy app\n}\n");
  model.services.api = { ...app, labels: { "traefik.enable": "true" } };
  const settings = { appService: "app", appPort: 80, replacedProxy: "proxy" };
  expect(deriveSiteSettings(model).settings).toMatchObject(settings);
});

test("a replaced proxy stays replaced when the balancer gets another port", () => {
  expect(findFrontProxies(inSite("deny all;"), "app", 8080, "proxy")).toEqual({ proxy: [] });
});

test.each<[string, ComposeModel, string]>([
  [
    "nginx",
    inSite(
      "location /api/ { proxy_pass http://api:8000; }\nlocation /old { proxy_pass http://db; }",
    ),
    "app:3000, api:8000/api",
  ],
  [
    "nginx with names for its servers",
    nginx(`upstream back { server api:8000; } upstream front { server app:3000; }
server { listen 443 ssl; location /api { proxy_pass http://back; } location / { proxy_pass http://front; } }`),
    "app:3000, api:8000/api",
  ],
  ["nginx with PHP", nginx("server { location ~ \\.php$ { fastcgi_pass app:9000; } }"), ""],
  [
    "Caddy",
    caddy("a.example {\nreverse_proxy /api/* api:8000\nreverse_proxy app:3000 # not api:1\n}"),
    "app:3000, api:8000/api",
  ],
  [
    "Caddy with blocks",
    caddy(
      "a.example {\nhandle /api/* {\nreverse_proxy api\n}\nhandle {\nreverse_proxy app:3000\n}\n}",
    ),
    "app:3000, api:80/api",
  ],
  [
    "Traefik",
    traefik([], {}, { labels: { "traefik.http.routers.b.rule": "PathPrefix(`/api`)" } }),
    "app:3000, api:3000/api",
  ],
  [
    "nginx-proxy",
    {
      name: "shop",
      services: {
        app: { ...app, environment: { VIRTUAL_HOST: "shop.example" } },
        proxy: { image: "nginxproxy/nginx-proxy", ports },
      },
    },
    "app:3000",
  ],
  [
    "Traefik with a file",
    site("traefik", "/etc/traefik/all.yml", `{"service":"app","url":"http://app:3000"}`),
    "app:3000",
  ],
  [
    "HAProxy",
    site("haproxy", "/usr/local/etc/haproxy/haproxy.cfg", "server one app:3000 check"),
    "app:3000",
  ],
])("the balancer serves what is behind %s", (_, model, expected) => {
  const { targets } = listTargets(model, "proxy");
  expect(targets.map(({ path, port, service }) => `${service}:${port}${path}`).join(", ")).toBe(
    expected,
  );
});

test("a proxy with a certificate keeps its ports, and init names the routes behind it", () => {
  const model = inSite("listen 443 ssl;\nlocation /v1/ { proxy_pass http://api:3000; }");
  const { notes, settings } = deriveSiteSettings(model);
  expect(settings).toEqual({ appService: "app", nodeCount: 1, publishAddress: "127.0.0.1" });
  expect(notes.join("\n")).toContain("appService app");
  expect(notes.join("\n")).toContain("npx pulumi config set --path routes.api /v1");
});

test("init says that a port which bypasses the replaced proxy closes", () => {
  const model = nginx(TYPICAL);
  model.services.app = { ...app, ports: [{ target: 3000, published: "3000" }] };
  expect(deriveSiteSettings(model).notes).toContain("The port 3000 of app closes.");
});

test("a proxy stays if another service needs it", () => {
  const model = nginx(TYPICAL);
  model.services.api = { ...app, environment: { URL: "http://proxy/api" } };
  expect(readProxy(model, "proxy")?.extras).toEqual(["proxy used-by:api"]);
});

describe("a configuration in files", () => {
  let folder: string;
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "proxy-"));
    mkdirSync(join(folder, "conf.d"));
    writeFileSync(join(folder, "conf.d/shop.conf"), TYPICAL);
    writeFileSync(join(folder, "conf.d/users"), "alice:secret");
    writeFileSync(
      join(folder, "secret"),
      TYPICAL.replace("proxy_pass", "auth_basic a; proxy_pass"),
    );
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  test("can be a mounted folder, even with stray files of desktops and editors", () => {
    leaveFiles(join(folder, "conf.d"), listStrayFiles("shop.conf"));
    const volumes = [{ type: "bind", source: join(folder, "conf.d"), target: "/etc/nginx/conf.d" }];
    expect(readProxy(nginx("", { configs: [], volumes }), "proxy")?.extras).toEqual([]);
  });

  test.each([
    [
      "FROM nginx:1\nRUN rm /etc/nginx/conf.d/default.conf\nCOPY conf.d/shop.conf /etc/nginx/conf.d/",
      [],
    ],
    [
      "FROM nginx:1\nCOPY conf.d/shop.conf /etc/nginx/conf.d/default.conf\nCOPY site /site",
      ["COPY"],
    ],
    ["FROM nginx:1\nRUN rm /etc/nginx/conf.d/*\nCOPY conf.d /etc/nginx/conf.d", []],
    ["FROM nginx:1\nCOPY missing /etc/nginx/conf.d/default.conf", ["unread"]],
    ["FROM nginx:1\nCOPY secret /etc/nginx/conf.d/default.conf", ["auth_basic"]],
    ["FROM node AS site\nFROM nginx\nCOPY --from=site /site /site", undefined],
  ])("can be in an image: %j", (dockerfile, extras) => {
    writeFileSync(join(folder, "Dockerfile"), dockerfile);
    const build = { context: folder };
    const proxy = readProxy(nginx("", { configs: [], image: undefined, build }), "proxy");
    expect(proxy?.extras.map((line) => line.split(" ")[1])).toEqual(extras);
  });
});
