/** Properties of the readers, over random configurations. */
import type { ComposeModel } from "../../../../hosting/compose/model";
import { readProxyConfig } from "../../../../hosting/frontProxy/config";
import { readProxy } from "../../../../hosting/frontProxy/detect";
import { fc } from "../../../support/data/random";

const FILES = {
  nginx: "/etc/nginx/conf.d/default.conf",
  caddy: "/etc/caddy/Caddyfile",
  httpd: "/usr/local/apache2/conf/httpd.conf",
  haproxy: "/usr/local/etc/haproxy/haproxy.cfg",
  traefik: "/etc/traefik/traefik.yml",
};
type Image = keyof typeof FILES;

function toModel(image: Image, text: string, included = ""): ComposeModel {
  const configs = [
    { source: "main", target: FILES[image] },
    { source: "part", target: `/etc/${image}/part` },
  ];
  return {
    name: "shop",
    services: { proxy: { image, configs }, web: {}, api: {} },
    configs: { main: { content: text }, part: { content: included } },
  };
}

const route = fc.record({
  host: fc.constantFrom("web", "api", "other.test"),
  port: fc.constantFrom(80, 3000),
  path: fc.constantFrom("", "/api", "/a/b"),
});
type Route = typeof route extends fc.Arbitrary<infer T> ? T : never;

/** How a configuration is written, without an effect on its meaning. */
const style = fc.record({
  space: fc.constantFrom(" ", "\t", "   "),
  end: fc.constantFrom("\n", "\r\n", "\n\n", " # it's \"proxy_pass http://db:1; } {\n"),
  quote: fc.constantFrom("", '"'),
  isIncluded: fc.boolean(),
});
type Style = typeof style extends fc.Arbitrary<infer T> ? T : never;

/** @param extra a further directive for the site */
function write(image: "nginx" | "caddy", routes: Route[], how: Style, extra = "") {
  const { end, isIncluded, quote, space } = how;
  const format = (lines: string[]) =>
    lines.map((line) => line.replaceAll(" ", space) + end).join("");
  const isNginx = image === "nginx";
  const body = routes.flatMap(({ host, path, port }) => {
    const address = `${quote}http://${host}:${port}${quote}`;
    if (isNginx) return [`location ${path}/ {`, `proxy_pass ${address};`, "}"];
    return `reverse_proxy ${path}/* ${address}`;
  });
  if (extra) body.push(isNginx ? `${extra};` : extra);
  const inner = isIncluded ? [isNginx ? "include part;" : "import part"] : body;
  const head = isNginx ? ["server {", "server_name shop.test;"] : ["http://shop.test {"];
  return toModel(image, format([...head, ...inner, "}"]), format(body));
}

describe.each(["nginx", "caddy"] as const)("the reader of %s", (image) => {
  const routes = fc.array(route, { minLength: 1, maxLength: 5 });

  test("finds exactly the upstreams, however they are written", async () => {
    await fc.assert(
      fc.property(routes, style, (written, how) => {
        const { upstreams } = readProxyConfig(write(image, written, how), "proxy");
        expect(upstreams).toMatchObject(written.map((one) => ({ ...one, names: ["shop.test"] })));
      }),
    );
  });

  test("lets the balancer replace a proxy only if all paths lead to one port of one service", async () => {
    await fc.assert(
      fc.property(route, fc.array(route, { maxLength: 2 }), style, (first, others, how) => {
        const model = write(image, [{ ...first, path: "" }, ...others], how);
        const isLikeFirst = ({ host, path, port }: Route) =>
          host === first.host && port === first.port && (image === "nginx" || path === "");
        const isReplaceable = first.host !== "other.test" && others.every(isLikeFirst);
        expect(readProxy(model, "proxy")!.extras.length === 0).toBe(isReplaceable);
      }),
    );
  });

  test("keeps a proxy with an unknown directive, and does not show its arguments", async () => {
    await fc.assert(
      fc.property(fc.stringMatching(/^x[a-z_]{1,9}$/), style, (name, how) => {
        const model = write(image, [{ host: "web", port: 80, path: "" }], how, `${name} secret`);
        const { extras } = readProxy(model, "proxy")!;
        expect(extras).toEqual([expect.stringMatching(new RegExp(`:\\d+ ${name}$`))]);
        expect(JSON.stringify(readProxyConfig(model, "proxy").obstacles)).not.toContain("secret");
      }),
    );
  });
});

const WORDS =
  `{ } ; " ' \` # \\ $ \${ {$ * / @a (a) , web:3000 http:// part server location upstream include import set
  proxy_pass proxy_set_header rewrite return reverse_proxy handle to respond ProxyPass <VirtualHost> </VirtualHost>
  url: filename: providers constructor`.split(/\s+/);
const garbage = fc
  .array(fc.oneof({ weight: 9, arbitrary: fc.constantFrom(...WORDS, "\n", "\n") }, fc.string()), {
    size: "medium",
  })
  .map((words) => words.join(" "));

test.each(Object.keys(FILES) as Image[])(
  "no text makes the reader of %s fail, or counts as safe without an upstream",
  async (image) => {
    await fc.assert(
      fc.property(garbage, garbage, (text, included) => {
        const model = toModel(image, text, included);
        const { obstacles, upstreams } = readProxyConfig(model, "proxy");
        if (upstreams.length > 0) return;
        expect(obstacles.map(({ kind }) => kind)).toContain("bypass");
        expect(readProxy(model, "proxy")?.service).toBeUndefined();
      }),
      { numRuns: 400 },
    );
  },
);
