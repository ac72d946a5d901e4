import type { Port, Service } from "../../../../hosting/compose/model";
import {
  chooseWebService,
  findWebPort,
  listOtherPorts,
} from "../../../../hosting/compose/webService";

const built: Service = { build: { context: "/shop" } };
const port = (target: number, published?: string): Port => ({ target, published });
const dependsOn = (...names: string[]) => ({
  depends_on: Object.fromEntries(
    names.map((name) => [name, { condition: "service_started", required: true }]),
  ),
});

describe("the web service", () => {
  test.each<[string, Record<string, Service>, ReturnType<typeof chooseWebService>]>([
    [
      "is the only one that publishes a port other than a database port",
      { api: { ...built, ports: [port(8000)] }, db: { image: "postgres:16", ports: [port(5432)] } },
      { service: "api" },
    ],
    [
      "is never an administrator's tool",
      {
        shop: { ...built, ports: [port(3000)] },
        adminer: { image: "docker.io/library/adminer:4", ports: [port(8080, "8080")] },
      },
      { service: "shop" },
    ],
    [
      "is the frontend that needs the API",
      {
        api: { ...built, ports: [port(8000)] },
        page: { ...built, ports: [port(5173)], ...dependsOn("api") },
      },
      { service: "page" },
    ],
    [
      "is the frontend that needs the API through another service",
      {
        api: { ...built, ports: [port(8000)] },
        queue: { ...built, ...dependsOn("api") },
        page: { ...built, ports: [port(5173)], ...dependsOn("queue") },
      },
      { service: "page" },
    ],
    [
      "is the proxy in front",
      {
        app: { ...built, ports: [port(8000)] },
        entry: { image: "nginx:1.27-alpine", ports: [port(80, "80")], links: ["app:backend"] },
      },
      { service: "entry" },
    ],
    [
      "is the one on the usual port of the host",
      {
        one: { ...built, ports: [port(8000, "80")] },
        two: { ...built, ports: [port(8000, "81")] },
      },
      { service: "one" },
    ],
    [
      "is the one with a usual name",
      { "my-web": { ...built, ports: [port(1)] }, other: { ...built, ports: [port(2)] } },
      { service: "my-web" },
    ],
    ["can have no published port", { app: built, cache: { image: "redis:7" } }, { service: "app" }],
    [
      "is left to the user if no rule decides",
      { one: { ...built, ports: [port(1)] }, two: { ...built, ports: [port(2)] } },
      { candidates: ["one", "two"] },
    ],
    [
      "does not exist if there are only databases and tools",
      { db: { image: "mariadb", ports: [port(3306)] }, mail: { image: "axllent/mailpit" } },
      { candidates: [] },
    ],
  ])("%s", (_, services, expected) => {
    expect(chooseWebService({ services })).toEqual(expected);
  });

  test.each<[string, Service, number | undefined]>([
    ["is the published port without TLS", { ports: [port(443), port(80)] }, 80],
    ["is not a debugger's port", { ports: [port(9229), port(3000)] }, 3000],
    ["is not a UDP port", { ports: [{ target: 53, protocol: "udp" }, port(8080)] }, 8080],
    ["is the exposed port", { expose: ["8000"] }, 8000],
    ["is the value of the variable PORT", { environment: { PORT: "4567" } }, 4567],
    ["is unknown without any of these", { environment: { PORT: null } }, undefined],
  ])("has a web port that %s", (_, service, expected) => {
    expect(findWebPort(service)).toBe(expected);
  });

  test("has other ports that the balancer does not publish", () => {
    const ports = [
      port(443, "443"),
      port(80, "80"),
      { target: 53, published: "53", protocol: "udp" },
    ];
    expect(listOtherPorts({ ports })).toEqual([ports[0], ports[2]]);
    expect(listOtherPorts({ ports: [port(8000), port(9229)] })).toEqual([]);
  });
});
