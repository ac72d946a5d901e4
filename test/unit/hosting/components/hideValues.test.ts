/** What previews and the state show of a compose file. */
import { hideOptions, hideValues } from "../../../../hosting/components/hideValues";
import * as pulumi from "@pulumi/pulumi";

/** Replaces each secret by `[secret]`, as previews do. */
async function show(value: unknown): Promise<unknown> {
  if (pulumi.Output.isInstance(value)) return "[secret]";
  if (Array.isArray(value)) return Promise.all(value.map(show));
  if (typeof value !== "object" || value === null) return value;
  const parts = Object.entries(value).map(async ([key, part]) => [key, await show(part)] as const);
  return Object.fromEntries(await Promise.all(parts));
}

test("a preview shows images, ports, networks and mounts, and hides all values that can be passwords", async () => {
  const service = {
    image: "ghcr.io/me/shop:latest",
    ports: [{ target: 8000, published: "8000" }],
    networks: { default: null, back: { aliases: ["shop"], driver_opts: { key: "pa55" } } },
    volumes: [{ type: "volume", source: "data", target: "/data" }],
    deploy: { replicas: 2, labels: { token: "pa55" } },
    environment: { PASSWORD: "pa55" },
    build: {
      context: "https://me:pa55@example.com/shop.git",
      args: { TOKEN: "pa55" },
      cache_from: ["type=s3,secret_access_key=pa55"],
    },
    logging: { driver: "splunk", options: { "splunk-token": "pa55" } },
    command: ["--password", "pa55"],
    healthcheck: { test: ["CMD", "ping", "pa55"] },
    post_start: [{ command: ["login", "pa55"] }],
    credential_spec: { config: "pa55" },
    "x-anything": "pa55",
    restart: null,
  };
  const shown = await show({ web: hideValues(service) });
  expect(JSON.stringify(shown)).not.toContain("pa55");
  expect(shown).toMatchObject({
    web: {
      image: service.image,
      ports: service.ports,
      networks: { default: null, back: { aliases: ["shop"] } },
      volumes: service.volumes,
      deploy: { replicas: 2 },
      environment: { PASSWORD: "[secret]" },
      logging: { driver: "splunk", options: { "splunk-token": "[secret]" } },
    },
  });
});

test("the password of a file server is hidden", async () => {
  const data = { name: "shop_data", driver_opts: { type: "cifs", o: "username=me,password=pa55" } };
  expect(await show(hideOptions({ data }))).toEqual({
    data: { name: "shop_data", driver_opts: { type: "cifs", o: "[secret]" } },
  });
  expect(hideOptions(undefined)).toBeUndefined();
});
