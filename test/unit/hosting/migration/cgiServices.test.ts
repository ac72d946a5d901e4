import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { deriveSiteSettings } from "../../../../hosting/migration/deriveSettings";

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "cgi-"));
});
afterEach(() => rmSync(folder, { recursive: true }));

const FILES = { nginx: "/etc/nginx/conf.d/default.conf", caddy: "/etc/caddy/Caddyfile" };
const server = (line: string) => `server { listen 80; location / { ${line}; } }`;

test.each<[keyof typeof FILES, string, boolean]>([
  ["nginx", server("fastcgi_pass app:9000"), true],
  ["nginx", server("set $php app:9000; fastcgi_pass $php"), true],
  ["nginx", `upstream django { server app:8000; } ${server("uwsgi_pass django")}`, true],
  ["nginx", server("uwsgi_pass unix:/sockets/app.sock"), true],
  ["caddy", ":80 {\n php_fastcgi app:9000\n}", true],
  ["nginx", server("fastcgi_pass 127.0.0.1:9000"), false],
  ["nginx", server("proxy_pass http://app:8000"), false],
])("behind %s with %j, init says that app gets no rolling update: %s", (image, text, isNamed) => {
  const source = join(folder, "config");
  writeFileSync(source, text);
  const sockets = { type: "volume", source: "sockets", target: "/sockets" };
  const volumes = [{ type: "bind", source, target: FILES[image] }, sockets];
  const services = {
    front: { image, volumes, ports: [{ target: 80, published: "80" }] },
    app: { build: { context: folder }, volumes: [sockets] },
  };
  const { notes } = deriveSiteSettings({ name: "shop", services });
  expect(notes.join().includes("app gets no rolling update")).toBe(isNamed);
});
