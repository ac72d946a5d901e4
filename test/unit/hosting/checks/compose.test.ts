import { listWritableMounts } from "../../../../lib/engine/mounts";
import { parseStackState } from "../../../../lib/state/stackState";
import type { ComposeApp } from "../../../../hosting/compose/app";
import type { ComposeModel } from "../../../../hosting/compose/model";
import { findComposeProblems, withoutProject } from "../../../../hosting/checks/compose";
import type { DeclaredLab, Host } from "../../../../lib/checks/host";
import { planTopology } from "../../../../lib/plan/planTopology";
import { LAB } from "../../../support/data/labConfig";

const MODEL: ComposeModel = {
  name: "shop",
  services: {
    web: { image: "web", ports: [{ target: 8000, published: "8000" }] },
    db: {
      image: "db",
      ports: [{ target: 5432, published: "5432", host_ip: "127.0.0.1" }],
      volumes: [
        { type: "volume", source: "data", target: "/data" },
        { type: "bind", source: "/srv/init", target: "/init", read_only: true },
        { type: "bind", source: "/var/run/docker.sock", target: "/var/run/docker.sock" },
      ],
    },
  },
  volumes: { data: { name: "shop_data" } },
};

const declareLab = (model: ComposeModel): DeclaredLab => {
  const topology = planTopology(LAB);
  const relayPorts = [{ target: 443, published: "443" }];
  const compose = { relayPorts, model, service: "web" } as ComposeApp;
  return { config: LAB, topology: { ...topology, app: { ...topology.app, compose } } };
};

const EMPTY: Host = {
  engine: { address: "", source: "", version: "", api: "", isPodman: false },
  networks: [],
  containers: [],
  unrecordedObjects: [],
  refused: {},
  recorded: parseStackState([], "test"),
};

const buildContainer = (name: string, own: boolean, port?: number): Host["containers"][number] => ({
  name,
  own,
  stack: own ? "test" : "other",
  state: "running",
  ports: port === undefined ? [] : [{ ip: "0.0.0.0", port }],
});

const check = (host: Partial<Host> = {}, nodes: string[] = [], model = MODEL) =>
  findComposeProblems(declareLab(model), { ...EMPTY, ...host }, nodes);

test("the site's own nodes and services do not count as conflicts", () => {
  const containers = [buildContainer("x-s1", true), buildContainer("shop-db-1", true, 5432)];
  expect(check({ containers }, ["x-s1"])).toEqual([]);
});

test.each([
  ["the project's own container", "shop_data", true, "running"],
  ["a stopped container", "shop_data", false, "exited"],
  ["a container that mounts the same socket", "/var/run/docker.sock", false, "running"],
  [
    "a container that writes to a folder that the service only reads",
    "/srv/init",
    false,
    "running",
  ],
])("%s does not prevent a start", (_, source, own, state) => {
  const holder = { ...buildContainer("old-db-1", own), state, writableSources: [source] };
  expect(check({ containers: [holder] })).toEqual([]);
});

describe("Docker Desktop reports another path for a mounted folder", () => {
  const WSL = "/run/desktop/mnt/host/wsl/docker-desktop-bind-mounts/Ubuntu/4d9e3941";
  const label = (kind: string, source: string) => ({
    [`desktop.docker.io/${kind}/0/Source`]: "/home/ada/other",
    [`desktop.docker.io/${kind}/0/Target`]: "/other",
    [`desktop.docker.io/${kind}/1/Source`]: source,
    [`desktop.docker.io/${kind}/1/Target`]: "/data",
  });

  test.each([
    ["/home/ada/data", WSL, label("binds", "/home/ada/data")],
    ["/home/ada/data", WSL, label("mounts", "/home/ada/data")],
    ["/mnt/c/data", "/run/desktop/mnt/host/c/data", label("binds", "C:\\data")],
    ["/Users/ada/data", "/host_mnt/Users/ada/data", {}],
  ])("two databases in %s are refused, although the engine says %s", (source, Source, Labels) => {
    const Mounts = [
      { Type: "bind", Source, Destination: "/data", Mode: "", RW: true, Propagation: "" },
    ];
    const holder = {
      ...buildContainer("old-db-1", false),
      writableSources: listWritableMounts({ Labels, Mounts }),
    };
    const db = { volumes: [{ type: "bind", source, target: "/var/lib/mysql" }] };
    const model = { ...MODEL, services: { ...MODEL.services, db } };
    expect(check({ containers: [holder] }, [], model)).toEqual([
      expect.stringContaining(`db would write to ${source} while old-db-1`),
    ]);
  });
});

test.each([
  ["a service", "False", []],
  [
    "`docker compose run`",
    "True",
    [expect.stringContaining("127.0.0.1:5432, but container shop-db-1")],
  ],
])("a container of %s in the same project is checked for conflicts", (_, oneOff, expected) => {
  const holder = { ...buildContainer("shop-db-1", false, 5432), writableSources: ["shop_data"] };
  const Labels = {
    "com.docker.compose.project": "shop",
    "com.docker.compose.service": "db",
    "com.docker.compose.oneoff": oneOff,
  };
  const containers = [{ Id: "1", Names: ["/shop-db-1"], Labels }];
  expect(check(withoutProject({ ...EMPTY, containers: [holder] }, "shop", containers))).toEqual(
    expected,
  );
});

test.each<[string, string, Partial<Host>, string[]]>([
  [
    "another container writes to the data",
    "app: db would write to shop_data while old-db-1 of stack other does; if no site needs that container, first run: docker stop old-db-1",
    { containers: [{ ...buildContainer("old-db-1", false), writableSources: ["shop_data"] }] },
    [],
  ],
  [
    "another lab uses the project",
    "appProject: y-s1 of stack other already uses the services of shop",
    { containers: [buildContainer("y-s1", false)] },
    ["y-s1"],
  ],
  [
    "a container has the port",
    "app: db publishes 127.0.0.1:5432, but container postgres",
    { containers: [{ ...buildContainer("postgres", false, 5432), stack: undefined }] },
    [],
  ],
  [
    "a container has a port that the relay needs",
    "app: web publishes 0.0.0.0:443, but container postgres",
    { containers: [{ ...buildContainer("postgres", false, 443), stack: undefined }] },
    [],
  ],
  [
    "another program has the port",
    "app: db publishes 127.0.0.1:5432, but another program on this host",
    { refused: { "127.0.0.1:5432": "EADDRINUSE" } },
    [],
  ],
])("refuses a start if %s", (_, expected, host, nodes) => {
  expect(check(host, nodes)).toEqual([expect.stringContaining(expected)]);
});

test("names and ports of the site are refused before anything starts", () => {
  const model: ComposeModel = {
    ...MODEL,
    services: {
      web: { image: "web" },
      logs: { image: "logs", ports: [{ target: 80, published: String(LAB.httpPort) }] },
      api: { image: "api", container_name: "s12" },
    },
  };
  expect(check({}, [], model)).toEqual([
    expect.stringContaining("the name logs"),
    expect.stringContaining("the name s12"),
    expect.stringContaining(`app: logs publishes 0.0.0.0:${LAB.httpPort}, but the site's ha`),
  ]);
});
