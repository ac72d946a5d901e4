/** What a real cache in front of the balancer stores, and what the balancer logs about its requests. */
import { setTimeout as delay } from "node:timers/promises";
import { scenario } from "../../../support/jest/scenario";
import { eventually } from "../../../support/lab/observe";
import { UP } from "../../../support/projects/releasingTeam";
import { SmallServices, WEB } from "../../../support/projects/smallServices";
import { sendDuring } from "../../../../tools/live/load";

/** Responds with the status and the headers that the query string names. Each response has another body. */
const SERVER = `
import uuid
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import parse_qsl, urlsplit

class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        headers = parse_qsl(urlsplit(self.path).query)
        is_broken = Path("broken").exists() and self.path == "/page"
        self.send_response(404 if is_broken else int(dict(headers).get("status", 200)))
        for name, value in headers:
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(f"{Path('version').read_text()} {uuid.uuid4()}".encode())

ThreadingHTTPServer(("", 8000), Handler).serve_forever()
`;

/** Like some CDNs, this cache stores cookies too, and has a lifetime for responses that name none. */
const formatNginxConfig = (port: number, balancerPort: number) => `
events {}
http {
  proxy_cache_path /tmp/cache keys_zone=site:1m;
  server {
    listen 127.0.0.1:${port};
    location / {
      proxy_pass http://127.0.0.1:${balancerPort};
      proxy_cache site;
      proxy_cache_valid 200 302 1h;
      proxy_ignore_headers Set-Cookie;
      add_header x-cache $upstream_cache_status always;
    }
  }
}`;

const site = new SmallServices("e2e-cached");
afterAll(() => site.removeSite());

const PUBLIC = "cache-control=public, max-age=600";
let files = 0;
const nameFile = (query: string) => `/file${++files}?${query}`;

async function request(port: number, path: string, headers: Record<string, string> = {}) {
  // A connection from before a reload would still have the previous rules.
  const options = { headers: { ...headers, connection: "close" }, redirect: "manual" } as const;
  const response = await fetch(`http://127.0.0.1:${port}${path}`, options);
  return {
    status: response.status,
    version: (await response.text()).split(" ")[0],
    isStored: response.headers.get("x-cache") === "HIT",
    cacheControl: response.headers.get("cache-control"),
    cookies: response.headers.getSetCookie().map((cookie) => cookie.split(";")[0]),
  };
}

const viaCache = (path: string, headers?: Record<string, string>) =>
  request(site.ports.nodePorts, path, headers);

/** @returns what a second visitor gets, who has neither a cookie nor a password */
async function visitTwice(query: string, headers?: Record<string, string>) {
  const path = nameFile(query);
  expect((await viaCache(path, headers)).status).toBeLessThan(400);
  return viaCache(path);
}

const readLog = (options = "") => site.type(`npx scaling-lab logs ha ${options}`);

scenario("behind a caching nginx", (test) => {
  test.step("public files are stored, with their own headers and without a cookie", async () => {
    await site.prepare({ web: WEB }, { "app/server.py": SERVER });
    site.write({
      "rules.cfg":
        "frontend\n  http-response set-header cache-control max-age=60 if { res.hdr(x-static) -m found }\n",
    });
    site.configure({ nodeCount: 2, accessLog: "true", haproxyLines: "../rules.cfg" });
    await site.type(UP);
    site.write({ "nginx.conf": formatNginxConfig(site.ports.nodePorts, site.ports.httpPort) });
    // With the labels of its image, the container would count as a copy of the web service.
    const options = `--label com.docker.compose.project=cdn --name e2e-cached-cdn --network host --volume "$PWD/nginx.conf:/nginx.conf"`;
    await site.run(
      `docker run --detach ${options} e2e-cached-web nginx -c /nginx.conf -g 'daemon off;'`,
    );
    await eventually(() => viaCache("/"));

    for (const [query, cacheControl] of [
      [PUBLIC, "public, max-age=600"],
      ["cache-control=Max-Age=600", "Max-Age=600"],
      ["cache-control=max-age=0, s-maxage=600", "max-age=0, s-maxage=600"],
      [
        "cache-control=max-age=600&cache-control=public, immutable",
        "max-age=600, public, immutable",
      ],
      ["status=302&location=/&cache-control=max-age=600", "max-age=600"],
      ["x-static=1", "max-age=60"],
    ]) {
      expect(await visitTwice(query)).toMatchObject({ isStored: true, cacheControl, cookies: [] });
    }
  });

  test.step("every other response is sticky, and is not stored with the cookie", async () => {
    for (const query of [
      "",
      "cache-control=public, max-age=0&etag=1",
      "cache-control=public",
      "cache-control=max-age=600, s-maxage=0",
      "cache-control=max-age=600&cache-control=private",
      "cache-control=max-age=600, no-cache",
      "status=302&location=/",
      "x-accel-expires=600",
      `${PUBLIC}&set-cookie=session=1`,
    ]) {
      const { cacheControl, cookies, isStored } = await visitTwice(query);
      expect([query, isStored, cookies.at(-1), cacheControl]).toEqual([
        query,
        false,
        expect.stringMatching(/^SERVERID=/),
        expect.stringContaining("private"),
      ]);
      expect(cookies.includes("session=1")).toBe(query.includes("session"));
    }
  });

  test.step("the log has a line for each request, without its query string and cookies", async () => {
    await eventually(async () => expect(await readLog()).toContain(`"/file${files}"`));
    const since = new Date().toISOString();
    const headers = { cookie: "session=hush", "x-forwarded-for": "203.0.113.5" };
    await request(site.ports.httpPort, "/cart?token=hush", headers);
    await request(site.ports.httpPort, "/pay?status=500&token=hush");
    const log = await eventually(async () => {
      const text = await readLog(`--since ${since}`);
      expect(text).toContain("/pay");
      return text;
    });
    expect(log.trim().split("\n")).toEqual([
      expect.stringMatching(
        / 203\.0\.113\.5 GET "\/cart" 200 \d+ ms \d+ bytes s[12] -- \d+\/\d+\/\d+ 0$/,
      ),
      expect.stringMatching(/ GET "\/pay" 500 /),
    ]);
    expect(await readLog("--tail all")).not.toMatch(/hush|health-check/);

    const [cart] = (await readLog(`--since ${since} --timestamps`)).split(" ");
    expect(await site.run(`docker logs --timestamps e2e-cached-ha 2>&1 | grep /cart`)).toContain(
      cart,
    );
    const until = new Date(Date.parse(cart) + 1).toISOString();
    expect(await readLog(`--until ${until} --tail 1`)).toMatch(/^[^\n]*"\/cart"[^\n]*\n$/);
  });

  for (const [title, settings] of Object.entries<Record<string, string>>({
    "with sticky sessions": {},
    "without sticky sessions": { stickySessions: "false" },
    "with stop-first": { stickySessions: "true", updateOrder: "stop-first" },
  })) {
    test.step(`no response of a rejected canary is stored, ${title}`, async () => {
      site.configure(settings);
      await site.run("rm -f app/broken; printf 1 >app/version");
      await site.type(UP);
      site.write({ "app/version": "2", "app/broken": "" });

      // Stop-first compares the new version with these requests.
      for (let i = 0; i < 100; i++) await site.get("/page");

      const fromCanary: string[] = [];
      let isUpdating = true;
      /** A browser returns the cookies, so that it stays on the canary. */
      async function browse(keepsCookies: boolean): Promise<void> {
        const jar = new Map<string, string>();
        while (isUpdating) {
          const path = nameFile(PUBLIC);
          const { cookies, version } = await viaCache(path, {
            cookie: [...jar.values()].join("; "),
          });
          for (const cookie of keepsCookies ? cookies : []) jar.set(cookie.split("=")[0], cookie);
          if (version === "2") fromCanary.push(path);
          await delay(20);
        }
      }
      const update = async () => {
        const output = await site.fail(UP).finally(() => (isUpdating = false));
        expect(output).toContain("the canary check failed");
      };
      const page = `http://127.0.0.1:${site.ports.httpPort}/page`;
      await Promise.all([
        sendDuring(page, () => 10, update),
        browse(true),
        browse(true),
        browse(false),
      ]);

      expect(fromCanary.length).toBeGreaterThan(0);
      for (const path of fromCanary) expect((await viaCache(path)).version).toBe("1");
      expect((await visitTwice(PUBLIC)).isStored).toBe(true);
    });
  }

  test.step("no page of a closed site is stored", async () => {
    const [, key] = /\?open=(\w+)/.exec(await site.type("npx scaling-lab close"))!;
    const { cookies } = await request(site.ports.httpPort, "/", { cookie: `open-site=${key}` });
    const cookie = [`open-site=${key}`, ...cookies].join("; ");
    expect((await visitTwice(PUBLIC, { cookie })).status).toBe(503);
    await request(site.ports.httpPort, `/?open=${key}`);
    expect(await readLog()).toMatch(/ 503 /);
    expect(await readLog()).not.toContain(key);
    await site.type("npx scaling-lab open");
  });

  test.step("no page behind the password is stored", async () => {
    await site.run("rm app/broken; printf 1 >app/version");
    const page = 'status 200 content-type text/plain string file hdr cache-control "max-age=600"';
    site.edit(
      "rules.cfg",
      /$/,
      `  use_backend files if { url_param(custom) -m found }\nbackend files\n  http-request return ${page}\n`,
    );
    await site.type(
      "npx scaling-lab passphrase",
      "npx pulumi config set --secret sitePassword a-long-password",
      UP,
    );
    const authorization = `Basic ${btoa("visitor:a-long-password")}`;
    const cookie = (await request(site.ports.httpPort, "/", { authorization })).cookies.join("; ");
    expect(cookie).toMatch(/SERVERID=.*site-pass=/);
    for (const query of [PUBLIC, `${PUBLIC}&x-accel-expires=600`, "", "custom=1"]) {
      expect((await visitTwice(query, { authorization })).status).toBe(401);
      expect((await visitTwice(query, { cookie })).status).toBe(401);
    }
  });
});
