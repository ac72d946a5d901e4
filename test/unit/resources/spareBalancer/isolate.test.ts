import { LAB_LABEL, ROLE_LABEL } from "../../../../lib/engine/labels";
import { splitCustomSections } from "../../../../lib/haproxy/customSections";
import { buildDeclaration } from "../../../../lib/plan/declaration";
import { planTopology } from "../../../../lib/plan/planTopology";
import { serversOf } from "../../../../lib/plan/topology";
import { toCreateOptions } from "../../../../lib/provider/containers/container";
import { withDefaults } from "../../../../lib/provider/containers/properties";
import { isolateContainer, isolateDeclaration } from "../../../../resources/spareBalancer/isolate";
import { LAB } from "../../../support/data/labConfig";

test("a spare balancer has no key, no name or address of the site, and nothing of it to write to", () => {
  const args = isolateContainer(
    {
      name: "x-ha",
      hostname: "ha",
      image: "new",
      restart: "unless-stopped",
      pidMode: "host",
      envs: ["ROLE=balancer", "CENTRAL_LOGS=true"],
      labels: [LAB_LABEL, ROLE_LABEL, "traefik.enable"].map((label) => ({ label, value: "1" })),
      networksAdvanced: [
        { name: "x-heig", ipv4Address: "10.0.0.42", aliases: ["ha", "members"] },
        { name: "monitoring", ipv4Address: "10.1.0.9" },
      ],
      ports: [{ internal: 8080, external: 8080 }],
      uploads: [{ file: "/etc/serf/key" }, { file: "/etc/mine" }],
      mounts: [
        { type: "volume", source: "certificates", target: "/var/lib/acme" },
        { type: "bind", source: "/a", target: "/a" },
        { type: "tmpfs", target: "/b" },
      ],
      volumes: [
        { volumeName: "c", containerPath: "/c" },
        { volumeName: "sockets", containerPath: "/run/haproxy/" },
        { fromContainer: "other:rw" },
      ],
    },
    ["10.0.0.42"],
  );
  expect(args.uploads).toEqual([{ file: "/etc/mine" }]);
  expect(args.networksAdvanced).toEqual([
    { name: "x-heig" },
    { name: "monitoring", ipv4Address: "10.1.0.9" },
  ]);
  const { Env, HostConfig, Hostname, Labels } = toCreateOptions(withDefaults(args));
  expect({ Env, Hostname, Labels }).toEqual({
    Env: ["ROLE=balancer"],
    Hostname: "ha-spare",
    Labels: { [LAB_LABEL]: "1", [ROLE_LABEL]: "spare-balancer" },
  });
  expect(HostConfig).not.toHaveProperty("PidMode");
  expect(HostConfig).toMatchObject({
    Binds: ["c:/c:ro"],
    Mounts: [{ Target: "/a", ReadOnly: true }, { Target: "/b" }],
    PortBindings: { "9/tcp": [{ HostPort: "8080" }] },
    RestartPolicy: { Name: "no" },
    VolumesFrom: ["other:ro"],
  });
});

test.each([
  ["serf members | grep -q alive", false],
  ["curl --fail localhost", true],
])("with the Docker health check `%s`, `wait` becomes %s", (command, wait) => {
  const healthcheck = { tests: ["CMD-SHELL", command] };
  expect(isolateContainer({ name: "ha", image: "new", healthcheck, wait: true }, [])).toMatchObject(
    { wait },
  );
});

test("its declaration orders no certificate, sends no email, and names its own address", () => {
  const topology = planTopology({ ...LAB, domain: "shop.example.com" });
  const declaration = buildDeclaration(topology, serversOf(topology));
  declaration.settings.ownLines = splitCustomSections(
    "backend\n  source 10.0.0.42\n  email-alert to a@example.com\n  acl a src 10.0.0.421",
  );
  const stored = { ...declaration, alerts: { url: "https://example.com" } };
  const isolated = isolateDeclaration(stored, new Map([["10.0.0.42", "10.0.0.99"]]));
  expect(isolated).not.toHaveProperty("alerts");
  expect(isolated.settings.acmeServer).toBe("http://127.0.0.1:9/");
  expect(isolated.settings.ownLines).toMatchObject({
    backend: "  acl a src 10.0.0.421",
    backendSettings: "  source 10.0.0.99\n  # email-alert to a@example.com",
  });
  expect(isolated.nodes.map(({ hasAgent }) => hasAgent)).toEqual([false, false]);
});
