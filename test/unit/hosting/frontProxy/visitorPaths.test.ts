import type { ComposeModel, Port, Service } from "../../../../hosting/compose/model";
import { findVisitorPaths, type ServedService } from "../../../../hosting/frontProxy/visitorPaths";

const networks = { default: null };
const PUBLIC: Port[] = [{ target: 8000, published: "8000" }];
const LOCAL: Port[] = [{ target: 8000, published: "8000", host_ip: "127.0.0.1" }];

interface Change {
  /** Overrides for the web service. */
  web?: Partial<ServedService>;
  publishAddress?: string;
  isGuarded?: true;
  /** Texts of the proxy's files, by their paths. */
  files?: Record<string, string>;
}

/** Nodes run `web` and `api`. */
function find(services: Record<string, Service>, change: Change = {}) {
  const { files = {}, isGuarded, publishAddress, web } = change;
  const paths = Object.keys(files);
  const configs = paths.map((target) => ({ source: target.replace(/.*\//, ""), target }));
  const allServices = {
    web: { image: "web" },
    api: { image: "api" },
    admin: { image: "admin" },
    ...services,
  };
  const model: ComposeModel = {
    name: "shop",
    services: Object.fromEntries(
      Object.entries(allServices).map(([name, service]) => [
        name,
        { networks, ...(name === "proxy" && { configs }), ...service },
      ]),
    ),
    networks: { default: { name: "shop_default" }, all: { name: "all", external: true } },
    configs: Object.fromEntries(
      configs.map((config) => [config.source, { content: files[config.target] }]),
    ),
  };
  const common = { port: 8000, relayPorts: [], needsRelay: true };
  const served = [
    { ...common, service: "web", ...web },
    { ...common, service: "api" },
  ];
  const settings = {
    httpPort: 8080,
    namePrefix: "x-",
    publishAddress: publishAddress ?? "0.0.0.0",
  };
  return findVisitorPaths(model, served, settings, isGuarded);
}

/** The gaps except those that every proxy has. */
const listGaps = (...args: Parameters<typeof find>) =>
  find(...args)
    .gaps.filter(({ kind }) => kind !== "tls" && kind !== "session")
    .map(({ kind, text }) => `${kind}: ${text}`);

const ports = [{ target: 443, published: "443" }];
const behind = (image: string, files: Record<string, string>, overrides: Service = {}) =>
  listGaps({ proxy: { image, ports, ...overrides } }, { files });

/** @param expected a substring of each gap */
const expectGaps = (gaps: string[], expected: string[]) =>
  expect(gaps).toEqual(expected.map((part) => expect.stringContaining(part) as string));

const HEADERS = "proxy_set_header Host $host; proxy_set_header X-Forwarded-For $remote_addr;";
const PASS = "proxy_pass http://web:8000;";
const inServer = (lines: string) => `server { ${HEADERS} location / { ${PASS} }\n${lines} }`;

test.each<[string, string, string[]]>([
  [
    "certificates, redirects and certbot",
    `upstream shop { server web:8000; }
    server { listen 80; location /.well-known/acme-challenge/ { root /var/www/certbot; }
      location / { return 301 https://$host$request_uri; } }
    server { if ($host = shop.test) { return 301 https://$host; } return 404; } # root /site;
    server { listen 443 ssl; include /etc/letsencrypt/options-ssl-nginx.conf; add_header A "b; }";
      location = /healthz { return 200 ok; } location ~ /\\.git { deny all; }
      location / { include proxy_params; proxy_pass http://shop; }
      location /api/ { ${HEADERS} set $api api:8000; proxy_pass http://$api; } }`,
    [],
  ],
  ["files", inServer("location /media/ { alias /m/; }"), ["proxy serves files itself (a.conf:2)"]],
  ["files first", inServer(`location /a { try_files $uri @web; ${PASS} }`), ["serves files"]],
  ["files by default", `server { ${HEADERS} location /a { ${PASS} } }`, ["serves files"]],
  ["files for some", inServer("location /a { allow 192.0.2.1; deny all; }"), ["serves files"]],
  ["a text", inServer("location /a { return 200 secret; }"), ["responds itself"]],
  ["a cache", inServer("proxy_cache pages;"), ["responds from its cache"]],
  ["another service", inServer("location /a { proxy_pass http://admin; }"), ["routes.admin"]],
  ["another host", inServer("location /a { proxy_pass http://a:b@c.test; }"), ["leads to c.test,"]],
  ["another port", inServer("location /a { proxy_pass http://web:9000; }"), ["port 9000 of web"]],
  ["TLS", inServer("location /a { proxy_pass https://web:8000; }"), ["by TLS or HTTP/2"]],
  ["gRPC", inServer("location /a { grpc_pass web:8000; }"), ["uses grpc_pass"]],
  ["TCP", `stream { } ${inServer("")}`, ["uses stream"]],
  [
    "a file elsewhere",
    inServer("include /opt/more.conf;"),
    ["includes a file that is not in the project", "address: "],
  ],
  ["a password", inServer("auth_basic shop;"), ["login: "]],
  ["its own error pages", inServer("proxy_intercept_errors on;"), ["page: "]],
  ["another path", inServer("location /a/ { proxy_pass http://api:8000/; }"), ["path: "]],
  [
    "a header that ends the inheritance of the others",
    inServer(`location /a { proxy_set_header A b; ${PASS} }`),
    ["address: ", "host: "],
  ],
])("nginx with %s", (_, text, expected) => {
  expectGaps(behind("nginx", { "/etc/nginx/conf.d/a.conf": text }), expected);
});

test("the includes of nginx and the variables in its templates are resolved", () => {
  const files = {
    "/etc/nginx/templates/a.conf.template":
      "server { location / { include snippets/b.conf; proxy_pass http://${TO}; } }",
    "/etc/nginx/snippets/b.conf": HEADERS,
  };
  expect(behind("nginx", files, { environment: { TO: "web:8000" } })).toEqual([]);
});

test.each<[string, string, string[]]>([
  [
    "certificates and two services",
    `{\n email a@b.test\n}\n(common) {\n encode gzip\n}\nwww.shop.test {\n redir https://shop.test{uri}\n}
    shop.test {\n import common\n handle /api/* {\n reverse_proxy api:8000\n }\n reverse_proxy web:8000\n}`,
    [],
  ],
  ["no braces", "shop.test\nreverse_proxy /* web:8000\nfile_server", ["serves files"]],
  ["PHP", "shop.test {\n php_fastcgi web:9000\n}", ["uses php_fastcgi"]],
  ["another service", "shop.test {\n reverse_proxy web:8000 admin:80\n}", ["leads to admin"]],
  ["HTTP/2", "shop.test {\n reverse_proxy h2c://web:8000\n}", ["by TLS or HTTP/2"]],
  ["another path", ":80 {\n handle_path /a/* {\n reverse_proxy api:8000\n }\n}", ["path: "]],
  [
    "the client's own header",
    ":80 {\n reverse_proxy web:8000 {\n header_up X-Forwarded-For {header.A}\n }\n}",
    ["address: "],
  ],
])("Caddy with %s", (_, text, expected) => {
  expectGaps(behind("caddy", { "/etc/caddy/Caddyfile": text }), expected);
});

const APACHE = "ProxyPreserveHost On\nProxyPass / http://web:8000/";

test.each<[string, string, string[]]>([
  ["httpd", `${APACHE}\nProxyPass /.well-known/acme-challenge !`, []],
  ["httpd", `ProxyPass /media !\n${APACHE}`, ["serves files"]],
  [
    "httpd",
    `<VirtualHost *:443>\n${APACHE}\n</VirtualHost>\n<VirtualHost *:80>\n</VirtualHost>`,
    ["a.conf:5"],
  ],
  ["httpd", `ProxyPass /a/ http://api:8000/\n${APACHE}`, ["path: "]],
  ["httpd", "ProxyPass / http://web:8000/", ["host: "]],
  ["haproxy", "mode http\noption forwardfor\nserver a web:8000 check", []],
  ["haproxy", "mode http\nserver a web:8000\nserver b admin:80", ["leads to admin", "address: "]],
  ["haproxy", "option forwardfor\nserver a web:8000", ["uses mode"]],
  [
    "haproxy",
    "mode http\noption forwardfor\noption httpchk GET /health\nserver a web:8000",
    ["page: ", "login: "],
  ],
  ["envoy", "", ["cannot be read", "address: "]],
])("%s with %j", (image, text, expected) => {
  const path = { httpd: "/usr/local/apache2/conf/a.conf", haproxy: "/etc/haproxy/a.cfg" }[image];
  expectGaps(behind(image, path ? { [path]: text } : {}), expected);
});

const ENABLED = {
  "traefik.enable": "true",
  "traefik.http.services.a.loadbalancer.server.port": "8000",
};
const labelled = (labels = {}) => ({ image: "web", labels: { ...ENABLED, ...labels } });

test.each<[string, Record<string, Service>, string[]]>([
  ["the web service", { web: labelled() }, []],
  ["a service without a port label", { web: { labels: { "traefik.enable": "true" } } }, []],
  ["a tool", { web: labelled(), admin: labelled() }, ["leads to admin"]],
  [
    "a second port",
    { web: labelled({ "traefik.http.services.b.loadbalancer.server.port": "9" }) },
    ["port 9 "],
  ],
  [
    "HTTP/2",
    { web: labelled({ "traefik.http.services.a.loadbalancer.server.scheme": "h2c" }) },
    ["bypass: "],
  ],
  [
    "another path",
    { web: labelled({ "traefik.http.middlewares.a.stripprefix.prefixes": "/a" }) },
    ["path: "],
  ],
  [
    "all containers",
    { proxy: { image: "traefik", ports, command: ["--providers.docker"] }, web: labelled() },
    ["every container"],
  ],
])("Traefik for %s", (_, services, expected) => {
  const command = ["--providers.docker.exposedByDefault=false"];
  expectGaps(listGaps({ proxy: { image: "traefik:v3", ports, command }, ...services }), expected);
});

test.each<[string, Record<string, Service>, Change, string[]]>([
  [
    "an application",
    { admin: { image: "admin", ports: PUBLIC } },
    {},
    ["admin publishes port 8000"],
  ],
  ["one on any free port", { admin: { image: "admin", ports: [{ target: 80 }] } }, {}, ["port 80"]],
  ["one on a loopback address", { admin: { image: "admin", ports: LOCAL } }, {}, []],
  [
    "one that is as reachable as the site",
    { admin: { image: "admin", ports: LOCAL } },
    { publishAddress: "127.0.0.1" },
    ["admin publishes port 8000"],
  ],
  ["a database", { db: { image: "custom", ports: [{ target: 5432, published: "5432" }] } }, {}, []],
  ["an administrator's tool", { tool: { image: "adminer", ports: PUBLIC } }, {}, []],
  ["the web service", {}, { web: { relayPorts: PUBLIC } }, ["web publishes port 8000"]],
  ["its own certificate", {}, { web: { relayPorts: ports } }, ["web publishes port 443"]],
  ["its port for SSH", {}, { web: { relayPorts: [{ target: 22, published: "2222" }] } }, []],
  [
    "its relay, for this machine",
    {},
    { web: { relayPorts: LOCAL }, publishAddress: "127.0.0.1" },
    [],
  ],
  ["a tunnel", { tunnel: { image: "cloudflare/cloudflared" } }, {}, ["address: the tunnel"]],
  ["the Traefik of another project", { web: labelled() }, {}, ["address: "]],
  ["the same without a relay", { web: labelled() }, { web: { needsRelay: false } }, ["directly"]],
  ["nginx-proxy", { web: { image: "web", environment: { VIRTUAL_HOST: "a" } } }, {}, ["directly"]],
])("the port of %s", (_, services, change, expected) => {
  expectGaps(listGaps(services, change), expected);
});

test("a proxy behind another one is read too, and does not know the visitor's address", () => {
  const outer = { image: "traefik", ports, command: ["--providers.docker.exposedByDefault=false"] };
  const services = { outer, proxy: { ...labelled(), image: "nginx" } };
  const files = { "/etc/nginx/conf.d/a.conf": inServer("location /a { root /a; }") };
  expectGaps(listGaps(services, { files }), ["serves files", "address: the proxy proxy"]);
});

describe("the callers of a relay", () => {
  test("are identified on a site with access rules, even if the compose file shows no path to them", () => {
    expect(find({})).toEqual({ gaps: [] });
    expect(find({}, { isGuarded: true })).toMatchObject({
      gaps: [],
      callers: { relays: ["web", "api"] },
    });
  });

  const matches = (patterns: string[] = [], name: string) =>
    patterns.some((pattern) => new RegExp(pattern).test(name));
  const site = (text: string) =>
    find(
      { proxy: { image: "nginx", ports }, job: { image: "job", container_name: "my.job" } },
      { files: { "/etc/nginx/conf.d/a.conf": text } },
    ).callers!;

  test.each([
    ...["shop-admin-12", "shop-admin-run-0123456789ab", "my.job"].map(
      (name) => [name, true] as const,
    ),
    ...["x-s3", "x-spare1", "x-api.2", "x-api.spare1"].map((name) => [name, true] as const),
    ...["shop-proxy-1", "shop-admin-proxy-1", "x-edge.1", "my-job"].map(
      (name) => [name, false] as const,
    ),
  ])("%s is a service: %s", (name, isService) => {
    expect(matches(site(inServer("")).services, `${name}.shop_default`)).toBe(isService);
  });

  test("are trusted only if they set X-Forwarded-For themselves", () => {
    const name = "shop-proxy-1.shop_default";
    expect(matches(site(inServer("")).proxies, name)).toBe(true);
    expect(matches(site(`server { location / { ${PASS} } }`).proxies, name)).toBe(false);
  });

  test("are identified only if they can be visitors, so other relays stay unchanged", () => {
    expect(find({ inner: { image: "nginx" } })).toEqual({ gaps: [] });
    expect(find({ web: { image: "web", networks: { all: null } } }).callers?.relays).toEqual([
      "web",
    ]);
    expect(find({}, { web: { relayPorts: LOCAL } }).callers?.relays).toEqual(["web"]);
  });
});
