import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { followRedirects } from "../../../../images/ha/src/followRedirects";

/** A status, or the target of a redirect, by `protocol://host/path` as the application sees it. */
let pages: Record<string, number | string>;

const server = createServer(({ headers, url }, response) => {
  const page = pages[`${String(headers["x-forwarded-proto"])}://${headers.host}${url}`] ?? 404;
  if (typeof page === "number") response.writeHead(page).end();
  else response.writeHead(302, { location: page }).end();
});
beforeAll(() => once(server.listen(0, "127.0.0.1"), "listening"));
afterAll(() => once(server.close(), "close"));

const HOME = "http://shop.test/";

test.each<[string, typeof pages, string, number]>([
  ["no redirect", { [HOME]: 200 }, "/", 200],
  ["a login page", { [HOME]: "/login?next=/", [`${HOME}login?next=/`]: 500 }, "/login?next=/", 500],
  ["relative targets", { [HOME]: "en/", [`${HOME}en/`]: "a", [`${HOME}en/a`]: 503 }, "/en/a", 503],
  ["HTTPS", { [HOME]: "https://shop.test/", "https://shop.test/": 500 }, "/", 500],
  [
    "another name of the site",
    { [HOME]: "//www.shop.test/a", "http://www.shop.test/a": 500 },
    "/a",
    500,
  ],
  ["an external login", { [HOME]: "http://id.test/a", "http://id.test/a": 500 }, "/", 302],
  ["another scheme", { [HOME]: "app://shop.test/a" }, "/", 302],
  ["an invalid target", { [HOME]: "http://" }, "/", 302],
  ["a loop", { [HOME]: "/" }, "/", 302],
])("the last page after %s", async (_, sitePages, path, status) => {
  pages = sitePages;
  const node = { name: "s1", address: "127.0.0.1", port: (server.address() as AddressInfo).port };
  const health = { host: "shop.test", path: "/", status: "100-499" };
  expect(await followRedirects(node, health, ["www.shop.test"])).toEqual({ path, status });
});
