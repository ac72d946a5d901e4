/** What `init` chooses, and whether an access rule is accepted, for proxies whose configuration is in real files. */
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import type { ComposeModel, Service } from "../../../../hosting/compose/model";
import { readProxyConfig } from "../../../../hosting/frontProxy/config";
import { READ_LIMITS } from "../../../../hosting/frontProxy/files";
import { findVisitorPaths } from "../../../../hosting/frontProxy/visitorPaths";
import { deriveSiteSettings } from "../../../../hosting/migration/deriveSettings";

jest.mock("node:fs", () => {
  const actual = jest.requireActual<typeof fs>("node:fs");
  return { ...actual, readFileSync: jest.fn(actual.readFileSync) };
});

const root = fs.mkdtempSync(join(tmpdir(), "layouts-"));
afterAll(() => fs.rmSync(root, { recursive: true }));

interface Layout extends Service {
  /** Texts by path in the project. With a `Dockerfile`, the proxy is built. */
  files?: Record<string, string>;
  /** Each as `SOURCE:TARGET`. A source that does not begin with a dot is a named volume. */
  mounts?: string[];
}

function writeProject({ files = {}, mounts = [], ...proxy }: Layout): ComposeModel {
  const folder = fs.mkdtempSync(join(root, "project-"));
  for (const [path, text] of Object.entries(files)) {
    fs.mkdirSync(dirname(join(folder, path)), { recursive: true });
    fs.writeFileSync(join(folder, path), text);
  }
  const volumes = mounts.map((mount) => {
    const [source, target] = mount.split(":");
    const isBind = source.startsWith(".");
    return {
      type: isBind ? "bind" : "volume",
      source: isBind ? join(folder, source) : source,
      target,
    };
  });
  const ports = [{ target: 443, published: "443" }];
  const build = files.Dockerfile ? { context: folder } : undefined;
  const services = {
    gate: { ...proxy, build, ports, volumes },
    web: { image: "shop" },
    api: { image: "api" },
  };
  return { name: "shop", services };
}

function choose(model: ComposeModel): string {
  const { proxy, settings } = deriveSiteSettings(model);
  return proxy ? "asks" : `${settings.appService}:${settings.appPort ?? ""}`;
}

/** Why an access rule is refused; empty if it is accepted. */
function findBypass(model: ComposeModel): string {
  const served = [{ service: "web", port: 3000, relayPorts: [], needsRelay: true }];
  const config = { httpPort: 8080, namePrefix: "x-", publishAddress: "127.0.0.1" };
  const { gaps } = findVisitorPaths(model, served, config, true);
  return gaps.find(({ kind }) => kind === "bypass")?.text ?? "";
}

const server = (to = "web:3000", more = "") =>
  `server { listen 443 ssl; location / { proxy_pass http://${to}; } ${more} }`;
const caddyfile = (lines = "reverse_proxy web:3000") => `shop.test {\n${lines}\n}\n`;
const nginx = (text: string, more: Layout = {}): Layout => ({
  image: "nginx",
  ...more,
  files: { "conf/default.conf": text, ...more.files },
  mounts: ["./conf:/etc/nginx/conf.d", ...(more.mounts ?? [])],
});
const template = (to: string, environment = {}): Layout => ({
  image: "nginx",
  environment,
  files: { "conf/default.conf.template": server(to) },
  mounts: ["./conf:/etc/nginx/templates"],
});
const caddy = (lines?: string, more: Layout = {}): Layout => ({
  image: "caddy:2",
  ...more,
  files: { "conf/Caddyfile": caddyfile(lines), ...more.files },
  mounts: ["./conf:/etc/caddy/", "data:/data"],
});
const STATIC = "providers:\n  file:\n    directory: /routes\n";
const traefik = (mounts: string[]): Layout => ({
  image: "traefik:v3",
  files: {
    "conf/traefik.yml": STATIC,
    "routes/web.yml": "- url: http://web:3000",
    "routes/api.yml": "- url: http://api:3000",
  },
  mounts: ["./conf:/etc/traefik", ...mounts],
});
const UNREAD = "cannot be read";

test.each<[string, Layout, string, string]>([
  ["Caddy's folder", caddy(), "web:3000", ""],
  [
    "Caddy with a variable",
    caddy("reverse_proxy {$TO}", { environment: { TO: "web:3000" } }),
    "web:3000",
    "",
  ],
  ["Caddy with an unset variable", caddy("reverse_proxy {$TO}"), "asks", "leads to a variable"],
  [
    "Caddy with an import",
    caddy("import parts/*\nreverse_proxy web:3000", {
      files: { "conf/parts/api": "@api path /api/*\nreverse_proxy @api api:3000" },
    }),
    "web:3000",
    "leads to api",
  ],
  [
    "Caddy with a missing import",
    caddy("import /opt/more\nreverse_proxy web:3000"),
    "asks",
    UNREAD,
  ],
  [
    "Caddy's command",
    { image: "caddy", command: ["caddy", "reverse-proxy", "--to", "web:3000"] },
    "web:3000",
    "",
  ],
  [
    "Caddy with plugins",
    caddy(undefined, {
      files: {
        Dockerfile:
          "FROM caddy:2-builder AS b\nFROM caddy:2\nCOPY --from=b /usr/bin/caddy /usr/bin/caddy",
      },
    }),
    "web:3000",
    "",
  ],
  [
    "Caddy with another file",
    caddy(undefined, { command: ["caddy", "run", "--config", "/a.json"] }),
    "asks",
    UNREAD,
  ],
  [
    "nginx's whole folder",
    {
      image: "nginx",
      files: { "conf/nginx.conf": "http { include sites/*; }", "conf/sites/shop": server() },
      mounts: ["./conf:/etc/nginx"],
    },
    "web:3000",
    "",
  ],
  [
    "nginx with logs and a cache",
    nginx(server(), { mounts: ["./logs:/var/log/nginx", "c:/var/cache/nginx"] }),
    "web:3000",
    "",
  ],
  [
    "nginx with a copied tree",
    {
      files: {
        Dockerfile: "FROM nginx\nCOPY tree /",
        "tree/etc/nginx/conf.d/default.conf": server(),
      },
    },
    "web:3000",
    "",
  ],
  ["nginx's template", template("${HOST}:${PORT}", { HOST: "web", PORT: "3000" }), "web:3000", ""],
  ["nginx's template without a host", template("${HOST}:3000"), "asks", "leads to a variable"],
  ["nginx's template without a port", template("web:${PORT}"), "web:", "an unknown port of web"],
  [
    "nginx with another host for the home page",
    nginx(server("other.test", "location /api { proxy_pass http://api:3000; }")),
    "asks",
    "other.test",
  ],
  [
    "nginx whose script writes the configuration",
    {
      files: {
        Dockerfile:
          'FROM nginx\nCOPY nginx.conf /etc/nginx/nginx.conf\nCOPY site /tmp/site\nCMD ["/start.sh"]',
        "nginx.conf": "http { include /etc/nginx/conf.d/*.conf; }",
        site: server(),
      },
    },
    "asks",
    UNREAD,
  ],
  [
    "nginx with a named volume",
    nginx(server(), { mounts: ["sites:/etc/nginx/sites-enabled"] }),
    "asks",
    UNREAD,
  ],
  [
    "nginx with a file from another stage",
    {
      files: {
        Dockerfile: "FROM node AS b\nFROM nginx\nCOPY --from=b a.conf /etc/nginx/conf.d/",
        "a.conf": server(),
      },
    },
    "asks",
    UNREAD,
  ],
  [
    "nginx for pages",
    { image: "nginx", mounts: ["./html:/usr/share/nginx/html"] },
    "gate:",
    "serves files",
  ],
  [
    "nginx for PHP",
    nginx("server { location / { fastcgi_pass web:9000; } }"),
    "gate:",
    "fastcgi_pass",
  ],
  [
    "a compiled frontend in nginx",
    nginx("server { location /api { proxy_pass http://api:3000; } }", {
      files: {
        Dockerfile: "FROM node AS b\nFROM nginx\nCOPY --from=b /dist /usr/share/nginx/html",
      },
    }),
    "gate:",
    "leads to api",
  ],
  [
    "Nginx Proxy Manager",
    { image: "jc21/nginx-proxy-manager", mounts: ["./data:/data"] },
    "asks",
    UNREAD,
  ],
  [
    "HAProxy's folder",
    {
      image: "haproxy",
      files: { "conf/haproxy.cfg": "mode http\nserver a web:3000" },
      mounts: ["./conf:/usr/local/etc/haproxy"],
    },
    "web:3000",
    "",
  ],
  ["Traefik's folders", traefik(["./routes:/routes"]), "web:3000", "leads to api"],
  ["Traefik without the files of its provider", traefik([]), "asks", UNREAD],
  ["Traefik without a visible provider", { image: "traefik" }, "asks", UNREAD],
])("%s", (_, layout, choice, bypass) => {
  const model = writeProject(layout);
  expect(choose(model)).toBe(choice);
  expect(findBypass(model)).toEqual(bypass && expect.stringContaining(bypass));
});

test("with --service, an unread proxy keeps its ports, and the balancer stays behind it", () => {
  const { settings } = deriveSiteSettings(writeProject({ image: "caddy" }), "web");
  expect(settings).toEqual({ appService: "web", nodeCount: 1, publishAddress: "127.0.0.1" });
});

test("only configuration files are read", () => {
  const files = { "html/a.jpg": "", "html/a.conf": "", "conf/b.jpg": "", "conf/key.pem": "" };
  const model = writeProject(nginx(server(), { files, mounts: ["./html:/usr/share/nginx/html"] }));
  jest.mocked(fs.readFileSync).mockClear();
  expect([choose(model), findBypass(model)]).toEqual(["web:3000", ""]);
  const read = jest.mocked(fs.readFileSync).mock.calls.map(([path]) => String(path));
  expect([...new Set(read.filter((path) => path.startsWith(root)))]).toEqual([
    expect.stringMatching(/default\.conf$/),
  ]);
});

const includeNext = (i: number) => `include conf.d/${i + 1}.inc; `.repeat(50);
const numbered = (count: number, toFile: (i: number) => [string, string]) =>
  Object.fromEntries(Array.from({ length: count }, (_, i) => toFile(i)));

test.each<[string, Layout, string]>([
  [
    "a large file",
    nginx(server() + " ".repeat(READ_LIMITS.kilobytes * 1024)),
    "larger than 256 kB",
  ],
  ["a file that includes itself", nginx("include conf.d/*.conf;"), "10 includes are nested"],
  [
    "files that import each other",
    caddy("import a", { files: { "conf/a": "import b", "conf/b": "import a" } }),
    "10 includes",
  ],
  [
    "includes that multiply",
    nginx(includeNext(-1), { files: numbered(8, (i) => [`conf/${i}.inc`, includeNext(i)]) }),
    "larger than 256 kB",
  ],
  ["deep blocks", nginx("a {".repeat(50_000)), "20 blocks are nested"],
  [
    "many files",
    nginx(server(), { files: numbered(READ_LIMITS.entries, (i) => [`conf/${i}.jpg`, ""]) }),
    "more than 5000 files",
  ],
])("a configuration is unreadable with %s", (_, layout, reason) => {
  const model = writeProject(layout);
  expect(readProxyConfig(model, "gate").upstreams).toEqual([]);
  expect([choose(model), findBypass(model)]).toEqual(["asks", expect.stringContaining(reason)]);
});

describe("nginx's sites-available", () => {
  const COPY = "COPY site /etc/nginx/sites-available/default";
  const build = (lines: string, more: Layout = {}, base = "debian"): Layout => ({
    ...more,
    files: {
      Dockerfile: `FROM ${base}\n${lines}\nCMD ["nginx", "-g", "daemon off;"]`,
      site: server(),
      default: server(),
      other: server("api:4000"),
      ...more.files,
    },
  });
  const LINK = "ln -s /etc/nginx/sites-available/default /etc/nginx/sites-enabled/";
  const REMOVE = "rm /etc/nginx/sites-enabled/default";

  test.each<[string, Layout, string[]]>([
    ["Debian's link", build(COPY), ["web"]],
    ["a copy into the folder", build("COPY default /etc/nginx/sites-available"), ["web"]],
    ["a mount", build("", { mounts: ["./site:/etc/nginx/sites-available/default"] }), ["web"]],
    ["a file without a link", build(`${COPY}\nCOPY other /etc/nginx/sites-available/`), ["web"]],
    ["a removed link", build(`${COPY}\nRUN true && ${REMOVE}`), []],
    ["an emptied folder", build(`${COPY}\nRUN rm -f /etc/nginx/sites-enabled/*`), []],
    ["a link that is made again", build(`${COPY}\nRUN ${REMOVE}; ${LINK}`), ["web"]],
    [
      "a link to another site",
      build(`${COPY}\nRUN ln -sf /srv/a /etc/nginx/sites-enabled/default`),
      [],
    ],
    ["a further link", build(`${COPY}\nRUN ln -s /srv/a /etc/nginx/sites-enabled/`), ["web"]],
    ["a replaced link", build(`${COPY}\nCOPY other /etc/nginx/sites-enabled/default`), ["api"]],
    [
      "a mount over the link",
      build(COPY, {
        files: { "on/a": server("api:4000") },
        mounts: ["./on:/etc/nginx/sites-enabled"],
      }),
      ["api"],
    ],
    [
      "an nginx.conf that includes no site",
      build(`${COPY}\nCOPY other /etc/nginx/nginx.conf`),
      ["api"],
    ],
    ["the image of nginx, which has no link", build(COPY, {}, "nginx:1"), []],
  ])("with %s", (_, layout, services) => {
    const { upstreams } = readProxyConfig(writeProject(layout), "gate");
    expect(upstreams.map(({ service }) => service)).toEqual(services);
  });
});
