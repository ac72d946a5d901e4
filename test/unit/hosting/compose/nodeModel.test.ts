/** What Docker Compose gets for a node of an application from a compose file. */
import { checkServiceKeys, checkWebServiceSharing } from "../../../../hosting/compose/app";
import type { ComposeModel, Service } from "../../../../hosting/compose/model";
import {
  buildSingleNodeModel,
  buildSharedNodeModel,
  hasCallers,
} from "../../../../hosting/compose/nodeModel";
import {
  buildRelayModel,
  listPorts,
  renderRelay,
  type RelayPlan,
} from "../../../../hosting/compose/relay";
import { planAddresses } from "../../../../lib/settings/addressPlan";
import { composeRelay } from "../../../../hosting/resources/composeRelay";
import { UNKNOWN } from "../../../../lib/provider/resourceType";

const NO_SETTINGS = { appEnv: {}, appSecrets: {} };
const MODEL: ComposeModel = {
  name: "shop",
  services: {
    web: { build: { context: "/shop" }, networks: { default: null } },
    db: { image: "postgres", container_name: "shop-database" },
    cache: { image: "redis", networks: { default: null } },
    proxy: { image: "nginx", links: ["web:backend"] },
  },
  networks: { default: { name: "shop_default" }, other: { name: "shop_other" } },
  volumes: { uploads: { name: "shop_uploads" }, data: { name: "shop_data" } },
  secrets: { key: { file: "/shop/key" }, token: { environment: "TOKEN" } },
};
const buildWeb = (
  web: Service,
  settings: Partial<typeof NO_SETTINGS & { nodeMemory: number }> = {},
) =>
  buildSharedNodeModel(
    { ...MODEL, services: { ...MODEL.services, web: { networks: { default: null }, ...web } } },
    "web",
    { ...NO_SETTINGS, ...settings },
    { TOKEN: "value of TOKEN" },
  );

test("a node has its own name, address and port, in a project that no command of the user touches", () => {
  const ports = [{ internal: 8000, external: 4000, ip: "127.0.0.1" }];
  const plan = { name: "s1", containerName: "x-s1", address: "10.0.0.11", ports, role: "backend" };
  const { name, service } = buildSingleNodeModel(buildWeb({}), plan as never, "x-heig");
  expect([name, service.container_name]).toEqual(["shop-nodes", "x-s1"]);
  expect(service.networks!["dynamic-scaling-lab"]!.ipv4_address).toBe("10.0.0.11");
  expect(service.ports).toMatchObject([{ target: 8000, published: "4000", host_ip: "127.0.0.1" }]);
});

test.each<[string, Service, Service]>([
  ["devices and options that Docker has", { devices: ["/dev/fuse"] }, { devices: ["/dev/fuse"] }],
  ["a restart policy", { restart: "on-failure:3" }, { restart: "on-failure:3" }],
  [
    "links",
    { links: ["db:database", "cache"] },
    { external_links: ["shop-database:database", "shop-cache-1:cache"] },
  ],
  [
    "what it shares with other services",
    { ipc: "service:db", pid: "host", volumes_from: ["cache:ro", "container:old"] },
    {
      ipc: "container:shop-database",
      pid: "host",
      volumes_from: ["container:shop-cache-1:ro", "container:old"],
    },
  ],
])("a node keeps %s", (_, web, expected) => {
  expect(buildWeb(web).service).toMatchObject(expected);
});

test.each([
  ["shop", "shop"],
  ["web", undefined],
])(
  "a node keeps the host name %s only if it is not a name of the web service",
  (hostname, expected) => {
    expect(buildWeb({ hostname }).service.hostname).toBe(expected);
  },
);

test("the settings override the compose file", () => {
  const limits = { cpus: 0.5, memory: "1073741824" };
  const web = {
    environment: { COLOUR: "red", SIZE: "10" },
    deploy: { replicas: 3, resources: { limits } },
  };
  const settings = { appEnv: { COLOUR: "blue" }, appSecrets: { key: "secret" }, nodeMemory: 300 };
  expect(buildWeb(web, settings)).toMatchObject({
    service: {
      environment: { COLOUR: "blue", SIZE: "10" },
      mem_limit: "300m",
      memswap_limit: "300m",
      deploy: { resources: { limits: { cpus: 0.5, memory: "300m" } } },
      configs: [{ source: "secret-app-key", target: "/run/secrets/key" }],
    },
    configs: { "secret-app-key": { content: "secret" } },
  });
});

test("secrets from variables are in the model, so a preview shows their changes", () => {
  const web = buildWeb({ secrets: [{ source: "key" }, { source: "token", target: "/token" }] });
  expect(web).toMatchObject({
    service: {
      secrets: [{ source: "key" }],
      configs: [{ source: "secret-token", target: "/token" }],
    },
    secrets: { key: { file: "/shop/key" } },
    configs: { "secret-token": { content: "value of TOKEN" } },
  });
});

test("keys that cannot work for several nodes are refused by name", () => {
  const web = { mac_address: "02:42", networks: { default: { ipv4_address: "10.0.0.9" } } };
  const appSecrets = {};
  expect(checkServiceKeys(web, { appSecrets, nodeCount: 1 })).toEqual([]);
  expect(checkServiceKeys(web, { appSecrets, nodeCount: 2 })).toEqual([
    expect.stringMatching(/^mac_address: /),
    expect.stringMatching(/^networks\.default\.ipv4_address: /),
  ]);
  expect(checkServiceKeys({ network_mode: "host" }, { appSecrets, nodeCount: 1 })).toEqual([
    expect.stringMatching(/^network_mode: /),
  ]);
  const files = { appSecrets: { key: "secret" }, nodeCount: 1 };
  expect(checkServiceKeys({ read_only: true }, files)).toEqual([
    expect.stringMatching(/^read_only: /),
  ]);
});

test("a service that shares a namespace or volumes with the web service is refused by name", () => {
  const services = {
    web: {},
    tunnel: { network_mode: "service:web" },
    backup: { volumes_from: ["web:ro"], pid: "service:db" },
  };
  expect(checkWebServiceSharing({ name: "shop", services }, "web")).toEqual([
    expect.stringMatching(/^tunnel: network_mode: /),
    expect.stringMatching(/^backup: volumes_from: /),
  ]);
});

test("without other containers in its networks, the web service needs no relay, and the nodes have its names", () => {
  const web = { networks: { default: { aliases: ["www"] } } };
  const alone = { ...MODEL, services: { web, job: { network_mode: "none" } } };
  expect(hasCallers(alone, "web")).toBe(false);
  const { service } = buildSharedNodeModel(alone, "web", NO_SETTINGS, {});
  expect(service.networks).toEqual({ default: { aliases: ["web", "www"] } });

  expect(hasCallers(MODEL, "web")).toBe(true);
  const networks = { default: { name: "shared", external: true } };
  expect(hasCallers({ ...alone, networks }, "web")).toBe(true);
});

test("the relay has all names of the web service in all its networks", () => {
  const web = {
    container_name: "shop-web",
    networks: { default: null, other: { aliases: ["www"], ipv4_address: "10.0.0.9" } },
  };
  const { networks, service } = buildRelayModel(
    { ...MODEL, services: { ...MODEL.services, web } },
    "web",
    8000,
    [],
  );
  expect(service.networks).toEqual({
    default: { aliases: ["web", "shop-web", "backend"] },
    other: { aliases: ["web", "shop-web", "backend", "www"] },
  });
  expect(networks).toEqual({
    default: { name: "shop_default", external: true },
    other: { name: "shop_other", external: true },
  });
});

test("the relay gets the labels, the port and the network that Traefik needs to find it", () => {
  const labels = {
    "traefik.http.routers.shop.rule": "Host(`shop.example`)",
    "traefik.docker.network": "default",
  };
  const web = { labels, networks: { default: null } };
  const model = { ...MODEL, services: { ...MODEL.services, web } };
  expect(buildRelayModel(model, "web", 8000, []).service).toMatchObject({
    expose: ["8000"],
    labels: { ...labels, "traefik.docker.network": "shop_default" },
  });
});

const RELAY: RelayPlan = {
  port: 8000,
  balancer: { address: "10.0.0.42", relay: 8080, http: 80 },
  node: "10.0.0.11",
  name: "s1",
  others: [],
  hasIpv6: false,
};

test("the relay knows as many nodes as the default subnet has room for", () => {
  const [, slots] = /server-template node (\d+) /.exec(renderRelay(RELAY, []))!;
  expect(Number(slots)).toBeGreaterThanOrEqual(planAddresses("192.168.42.0/24").mostNodes);
});

test("while the new image is unknown, the relay keeps the ports of the last one", async () => {
  const news = { __plan: RELAY, __webImage: UNKNOWN };
  const checked = await composeRelay.check!(news as never, { __exposed: [6000] } as never);
  expect(checked.configs!["haproxy.cfg"].content).toContain("bind :6000\n");
});

test("the relay listens once on each TCP port of the compose file and the image", () => {
  const others = listPorts({
    expose: ["8000", "9000-9001", "53/udp", "7000/tcp"],
    ports: [{ target: 8443 }, { target: 8125, protocol: "udp" }],
  });
  expect(others).toEqual([8000, 9000, 9001, 7000, 8443]);
  const text = renderRelay({ ...RELAY, others }, [8000, 9001, 6000]);
  const bound = [...text.matchAll(/bind :(\d+)/g)].map(([, port]) => Number(port));
  expect(bound).toEqual([8000, 9000, 9001, 7000, 8443, 6000]);
});

test("the user of the relay is a number, as Docker Compose 2.40.1 needs it for a config", () => {
  expect(buildRelayModel(MODEL, "web", 8000, []).service.user).toMatch(/^\d+$/);
});
