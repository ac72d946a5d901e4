import type { ComposeModel, Service } from "../../../../hosting/compose/model";
import { isFrontProxy } from "../../../../hosting/compose/webService";
import { promptUser } from "../../../../tools/cli/command";
import { promptForWebService } from "../../../../tools/init/promptForWebService";
import { deriveSiteSettings } from "../../../../hosting/migration/deriveSettings";

jest.mock("../../../../tools/cli/command", () => ({
  ...jest.requireActual<object>("../../../../tools/cli/command"),
  promptUser: jest.fn(),
}));
jest.mock("../../../../lib/engine/connect", () => ({
  connectDocker: () => ({
    listContainers: () => Promise.resolve([]),
    getImage: (name: string) => ({
      inspect: () =>
        name === "on-the-engine"
          ? Promise.resolve({ Config: { ExposedPorts: { "53/udp": {}, "4000/tcp": {} } } })
          : Promise.reject(Object.assign(new Error("no such image"), { statusCode: 404 })),
    }),
  }),
}));
beforeEach(() => jest.mocked(promptUser).mockReset());

const PORTS = [80, 443].map((port) => ({ target: port, published: String(port) }));
const image = (name: string): Service => ({ image: name });
const built = (dockerfile = "FROM python"): Service => ({
  build: { context: "/shop", dockerfile_inline: dockerfile },
});

/** Traefik with certificates, and a host name for each service. */
function behindTraefik(services: Record<string, Service>): ComposeModel {
  const labelled = Object.entries(services).map(([name, service]): [string, Service] => {
    const labels = {
      [`traefik.http.routers.${name}.rule`]: `Host(\`${name}.example.com\`)`,
      [`traefik.http.services.${name}.loadbalancer.server.port`]: name === "shop" ? "8000" : "8080",
    };
    return [name, { ...service, labels }];
  });
  const command = ["--providers.docker", "--entrypoints.secure.address=:443"];
  const traefik = { image: "traefik:3", command, ports: PORTS };
  return { name: "shop", services: { traefik, ...Object.fromEntries(labelled) } };
}

function behindNginx(
  content: string,
  services: Record<string, Service>,
  proxy = image("nginx"),
): ComposeModel {
  const configs = [{ source: "site", target: "/etc/nginx/conf.d/default.conf" }];
  return {
    name: "shop",
    services: { gate: { ...proxy, configs, ports: PORTS }, ...services },
    configs: { site: { content } },
  };
}

function choose(model: ComposeModel) {
  const { candidates, settings } = deriveSiteSettings(model);
  return candidates?.toSorted().join(" or ") ?? settings.appService;
}

const shop = image("example/shop:1");

test.each<[string, Record<string, Service>, string]>([
  ["Adminer", { db: image("adminer"), shop }, "shop"],
  ["Mailpit", { mail: image("axllent/mailpit:v1"), shop }, "shop"],
  ["phpMyAdmin and pgAdmin", { a: image("phpmyadmin"), b: image("dpage/pgadmin4"), shop }, "shop"],
  ["a tool with a plugin", { db: built("FROM adminer\nCOPY x /"), shop }, "shop"],
  ["a tool from Debian's package", { adminer: built("FROM debian"), shop }, "shop"],
  ["the project's back office", { admin: built(), shop }, "shop"],
  ["an object store", { files: image("minio/minio"), shop }, "shop"],
  ["an unknown tool, if it is built", { view: image("example/view"), shop: built() }, "shop"],
  ["an unknown tool, by its name", { view: image("example/view"), web: shop }, "web"],
  ["an unknown tool", { "queue-ui": image("example/view"), shop }, "queue-ui or shop"],
  ["an API", { api: built(), shop }, "api or shop"],
  ["a copy of an API", { backend: built(), "backend-2": built() }, "backend or backend-2"],
  ["another application", { blog: built(), shop: built(), db: image("adminer") }, "blog or shop"],
  ["nothing, if it is a tool itself", { view: image("grafana/grafana") }, "view"],
])("the application behind Traefik, beside %s", (_, services, expected) => {
  const reversed = Object.fromEntries(Object.entries(services).reverse());
  expect([services, reversed].map(behindTraefik).map(choose)).toEqual([expected, expected]);
});

const TO_TOOL = "server { location / { proxy_pass http://db:8080; } }";

test.each<[string, string, string]>([
  [
    "the tool has the shorter path",
    `${TO_TOOL} server { location /shop { proxy_pass http://shop:8000; } }`,
    "shop",
  ],
  [
    "the application speaks FastCGI",
    `${TO_TOOL} server { location / { fastcgi_pass shop:9000; } }`,
    "gate or shop",
  ],
  ["nginx forwards only to the tool", TO_TOOL, "gate or shop"],
])("a tool behind nginx is not the application if %s", (_, content, expected) => {
  expect(choose(behindNginx(content, { db: image("adminer"), shop }))).toBe(expected);
});

test("init proposes no route to a tool", () => {
  expect(
    deriveSiteSettings(behindTraefik({ db: image("adminer"), shop })).notes.join(),
  ).not.toContain("routes.");
});

const DEBIAN = "FROM debian:trixie-slim\nRUN apt-get update && apt-get install -y nginx\n";

test("nginx from Debian's package stays in front of the application", () => {
  const content = "server { listen 443 ssl; location / { proxy_pass http://shop:8000; } }";
  const proxy = built(`${DEBIAN}CMD ["nginx", "-g", "daemon off;"]`);
  expect(deriveSiteSettings(behindNginx(content, { shop: built() }, proxy)).settings).toEqual({
    appService: "shop",
    appPort: 8000,
    nodeCount: 1,
    publishAddress: "127.0.0.1",
  });
});

test.each<[string, boolean, Service?]>([
  ["CMD nginx -g 'daemon off;'", true],
  ['ENTRYPOINT ["/usr/sbin/nginx"]\nCMD ["-g", "daemon off;"]', true],
  [`CMD ["sh", "-c", "envsubst <a >b && exec nginx -g 'daemon off;'"]`, true],
  ['CMD ["caddy", \\\n  "run"]', true],
  ["", true, { command: ["nginx", "-g", "daemon off;"] }],
  ["CMD nginx", false, { command: ["python3", "app.py"] }],
  ["CMD gunicorn app & nginx -g 'daemon off;'", false],
  ["CMD nginx && gunicorn app", false],
  ["CMD nginx -c /a; gunicorn app", false],
  ['CMD ["supervisord"]', false],
  ["CMD nginx\nFROM python", false],
])("Debian with nginx and %j is a proxy: %s", (...[instructions, expected, overrides]) => {
  expect(isFrontProxy({ ...built(DEBIAN + instructions), ...overrides })).toBe(expected);
});

describe("with Traefik's labels, but none for the port,", () => {
  const labels = { "traefik.enable": "true" };
  const portOf = async (web: Service, proxy = {}) => {
    const model = { name: "shop", services: { ...proxy, web: { ...web, labels } } };
    return (await promptForWebService(model, undefined, true)).settings.appPort;
  };

  test.each([
    ["in another project", {}],
    ["in the compose file", behindTraefik({}).services],
  ])("the port is the lowest exposed one, for Traefik %s", async (_, proxy) => {
    expect(await portOf(built("FROM node\nEXPOSE 9000 3000"), proxy)).toBe(3000);
    expect(await portOf({ image: "on-the-engine", expose: [8000] }, proxy)).toBe(4000);
    expect(await portOf(image("not-pulled"), proxy)).toBeUndefined();
  });
});

describe("if no rule decides", () => {
  const model = behindTraefik({ view: image("example/view"), shop });
  const refusal = /behind traefik: view, shop; name it with: npx scaling-lab init --service NAME$/;
  const settings = { appService: "shop", publishAddress: "127.0.0.1", appPort: 8000, nodeCount: 1 };

  test("init asks, and takes the port from the proxy", async () => {
    jest.mocked(promptUser).mockResolvedValue("shop");
    expect((await promptForWebService(model, undefined, false)).settings).toEqual(settings);
  });

  test("--service chooses without a question", async () => {
    expect((await promptForWebService(model, "shop", true)).settings).toEqual(settings);
    expect(promptUser).not.toHaveBeenCalled();
    await expect(promptForWebService(model, "shp", true)).rejects.toThrow(
      "--service: got shp, expected one of traefik, view, shop",
    );
  });

  test("init refuses with --yes, and if the prompt gets no reply", async () => {
    await expect(promptForWebService(model, undefined, true)).rejects.toThrow(refusal);
    expect(promptUser).not.toHaveBeenCalled();
    await expect(promptForWebService(model, undefined, false)).rejects.toThrow(refusal);
  });
});

const TO_API = "location /api/ { proxy_pass http://api:8000; }";

test.each<[string, string, Service, string[]]>([
  ["declares no port", TO_API, built(), ["routes.api /api", "appPort.api 8000"]],
  ["declares that port", TO_API, { ...built(), expose: [8000] }, ["routes.api /api"]],
  [
    "declares another port",
    TO_API,
    { ...built(), expose: [9000] },
    ["routes.api /api", "appPort.api 8000"],
  ],
  [
    "gets requests on two ports",
    `location /api/metrics/ { proxy_pass http://api:9100; } ${TO_API}`,
    built(),
    ["routes.api /api", "appPort.api 8000"],
  ],
])("init advises a complete route if the service %s", (_, locations, api, commands) => {
  const content = `server { location / { proxy_pass http://shop:8000; } ${locations} }`;
  const { notes } = deriveSiteSettings(behindNginx(content, { api, shop: built() }));
  const advised = notes.flatMap((note) => /^ {2}.*--path (.*)/.exec(note)?.[1] ?? []);
  expect(advised).toEqual(commands);
});
