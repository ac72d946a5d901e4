import { DEFAULTS, type LabConfig } from "../../../../lib/settings/labConfig";
import type { ContainerPlan } from "../../../../lib/engine/containerPlan";
import { PROXY_PORTS } from "../../../../lib/haproxy/ports";
import { planTopology } from "../../../../lib/plan/planTopology";
import { LAB, planLab, SWARM_LAB } from "../../../support/data/labConfig";

test.each<[string, LabConfig, string[]]>([
  [
    "the course's lab",
    { ...DEFAULTS, stack: "dev" },
    [
      "heig 192.168.42.0/24",
      "ha 192.168.42.42 127.0.0.1:80->80 127.0.0.1:1936->1936 127.0.0.1:9999->9999",
      "s1 192.168.42.11 127.0.0.1:4000->3000",
      "s2 192.168.42.12 127.0.0.1:4001->3000",
    ],
  ],
  [
    "a site with other settings",
    LAB,
    [
      "x-heig 10.20.30.0/24",
      "x-ha 10.20.30.42 127.0.0.1:8080->80 127.0.0.2:8081->1936 127.0.0.2:8082->9999",
      "x-s1 10.20.30.11 127.0.0.1:8100->8000",
      "x-s2 10.20.30.12 127.0.0.1:8101->8000",
    ],
  ],
  [
    // Names replace addresses, and the admin CLI is not published.
    "a Swarm",
    SWARM_LAB,
    ["x-heig 10.20.30.0/24", "x-ha ha 0.0.0.0:8080->80 0.0.0.0:8081->1936", "x-s1 s1", "x-s2 s2"],
  ],
])("names, addresses and ports of %s", (_, config, expected) => {
  const { balancer, network, nodes } = planLab(config);
  const formatContainer = ({ address, containerName, ports }: ContainerPlan) => {
    const published = ports.map(({ external, internal, ip }) => `${ip}:${external}->${internal}`);
    return [containerName, address, ...published].join(" ");
  };
  const containers = [balancer, ...nodes].map(formatContainer);
  expect([`${network.name} ${network.subnet}`, ...containers]).toEqual(expected);
});

test("only containers with s6 forward their log lines", () => {
  const { balancer, nodes } = planTopology({ ...LAB, centralLogs: true });
  expect([balancer, ...nodes].map(({ forwardsLogs }) => forwardsLogs)).toEqual([true, true, true]);
  const image = { image: "sha256:1", port: 80, health: { path: "/", status: "200" } };
  const rollback = { ...image, hasAgent: false };
  const withoutS6 = planTopology({ ...LAB, centralLogs: true, rollback });
  expect(withoutS6.nodes.map(({ forwardsLogs }) => forwardsLogs)).toEqual([false, false]);
});

describe.each([
  ["one engine", LAB],
  ["a Swarm", SWARM_LAB],
])("on %s", (_, config) => {
  test.each([
    ["statsPort", PROXY_PORTS.stats],
    ["adminPort", PROXY_PORTS.admin],
    ["nodePorts", config.appPort],
  ])("%s 0 does not publish the port %i", (key, port) => {
    const { balancer, nodes } = planLab({ ...config, [key]: 0 });
    const published = [balancer, ...nodes].flatMap(({ ports }) => ports);
    expect(published.map(({ internal }) => internal)).not.toContain(port);
  });
});

test("a registry's path becomes part of the image names, and the login uses only its host", () => {
  const { images, registry } = planLab({ ...SWARM_LAB, registry: "ghcr.io/owner/shop" });
  expect(images.webapp).toBe("ghcr.io/owner/shop/x-lab-webapp:test");
  expect(registry?.server).toBe("ghcr.io");
});
