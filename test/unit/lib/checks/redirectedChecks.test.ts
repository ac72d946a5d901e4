import { DEFAULT_APP_HEALTH } from "../../../../lib/plan/app";
import { explainRedirect } from "../../../../lib/checks/redirectedChecks";

const PLAIN = { host: "localhost", protocol: "http", names: [] };
const PUBLIC = { host: "a.test", protocol: "https", names: ["a.test", "www.a.test"] };

function explain({ names, ...headers }: { names: string[] }, location: string, node = "s1") {
  return explainRedirect(node, { ...DEFAULT_APP_HEALTH, ...headers }, location, {
    names,
    stack: "dev",
  });
}

test.each([
  ["HTTPS", PLAIN, "https://localhost/?health-check", ["healthProtocol https"]],
  [
    "the address of a proxy",
    PLAIN,
    "https://a.test/",
    ["healthProtocol https", "healthHost a.test"],
  ],
  ["a name with shell syntax", PLAIN, "https://$(id).test/", ["healthProtocol https"]],
  ["another name of the site", PUBLIC, "https://www.a.test/", ["healthHost www.a.test"]],
  ["another port", PUBLIC, "https://a.test:8443/", ["healthHost a.test:8443"]],
])("a redirect to %s names the settings", (_, site, location, settings) => {
  expect(explain(site, location)!.match(/(?<=config set )\S+ \S+/g)).toEqual(settings);
});

test.each([
  ["no redirect", PUBLIC, ""],
  ["a login page", PLAIN, "/login"],
  ["a login page with HTTPS", PLAIN, "https://sso.test/login"],
  ["another site", PUBLIC, "https://b.test/"],
  ["an invalid address", PLAIN, "https://["],
])("%s causes no warning", (_, site, location) => {
  expect(explain(site, location)).toBeUndefined();
});

test("a redirect loop names the header that the application ignores", () => {
  expect(explain(PUBLIC, "https://a.test/?health-check")).toContain("X-Forwarded-Proto");
});

test("a routed service gets its own setting", () => {
  expect(explain(PLAIN, "https://localhost/", "api.1")).toContain(
    "--path healthProtocol.api https",
  );
});
