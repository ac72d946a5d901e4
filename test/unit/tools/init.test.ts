import { execSync } from "node:child_process";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline/promises";
import { parse } from "yaml";
import type { Service } from "../../../hosting/compose/model";
import { findWebPort } from "../../../hosting/compose/webService";
import { digestFiles } from "../../../lib/engine/buildFiles";
import init from "../../../tools/init";
import {
  deriveSiteSettings,
  type DerivedSettings,
} from "../../../hosting/migration/deriveSettings";
import { checkClone, takeOverClone } from "../../../tools/init/takeOverClone";
import { buildProjectFiles, wrapForTerminal, listExposed } from "../../../tools/init/files";
import { completeIgnored } from "../../../tools/init/ignored";
import { commandsIn } from "../../support/manual/commandsIn";
import { createContextFor } from "../../support/mocks/commandContext";

jest.mock("node:readline/promises", () => ({ createInterface: jest.fn() }));
// As in an installed package.
jest.mock("../../../tools/setup/paths", () => ({
  ...jest.requireActual<object>("../../../tools/setup/paths"),
  isPackage: true,
}));

const PORT = { target: 8000, published: "8000" };
const DEPENDS = { condition: "service_started", required: true };

test("the generated program calls the package, and Pulumi finds the plugins next to it", () => {
  const files = buildProjectFiles("lab", { name: "shop", settings: { app: ".", appPort: 80 } });
  const read = (path: string) => files.find((file) => file.path === path)!.text;
  const { main, plugins } = parse(read("Pulumi.yaml")) as {
    main: string;
    plugins: { providers: { name: string; path: string }[] };
  };
  expect(read(main)).toBe('module.exports = require("lab").program;\n');
  for (const { name, path } of plugins.providers) {
    const folder = name === "docker" ? "docker-auto" : name;
    expect(read(`${path.slice(2)}/pulumi-resource-${name}`)).toContain(
      `/node_modules/lab/plugins/${folder}/pulumi-resource-${name}"`,
    );
  }
  expect(parse(read("Pulumi.dev.yaml"))).toMatchObject({
    config: { "shop:app": ".", "shop:appPort": 80 },
  });
});

test("for a compose file with another name, the error says how to select it", async () => {
  const before = process.cwd();
  const folder = mkdtempSync(join(tmpdir(), "named-"));
  writeFileSync(join(folder, "docker-compose.production.yml"), "services: {}");
  writeFileSync(join(folder, "._docker-compose.production.yml"), "");
  process.chdir(folder);
  const result = Promise.resolve(init.run({ yes: true }, [], createContextFor()));
  await expect(result)
    .rejects.toThrow("COMPOSE_FILE=docker-compose.production.yml")
    .finally(() => process.chdir(before));
  rmSync(folder, { recursive: true });
});

test("a project with only a Dockerfile gets one node, and a pointer to the guide", async () => {
  const before = process.cwd();
  const folder = mkdtempSync(join(tmpdir(), "dockerfile-"));
  writeFileSync(join(folder, "Dockerfile"), "FROM debian\nEXPOSE 8000\n");
  const print = jest.spyOn(console, "log").mockImplementation();
  process.chdir(folder);
  try {
    await init.run({ yes: true }, [], createContextFor());
    expect(readFileSync("Pulumi.dev.yaml", "utf8")).toMatch(/:nodeCount: 1$/m);
    const output = print.mock.calls.join("\n");
    expect(output).toContain("npx pulumi config set nodeCount 2");
    expect(output).toMatch(/limited to 512 MiB[^]*config set nodeMemory/);
    expect(output).toContain("sits behind a proxy");
    expect(output).toContain("docs/your-app.md");
  } finally {
    print.mockRestore();
    process.chdir(before);
    rmSync(folder, { recursive: true });
  }
});

describe("in a folder below the application", () => {
  const before = process.cwd();
  let root: string;
  const runInit = () => init.run({ yes: true }, [], createContextFor());
  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), "below-"));
    mkdirSync(join(root, "shop/infra/node_modules"), { recursive: true });
    process.chdir(join(root, "shop/infra"));
    writeFileSync("../Dockerfile", "FROM debian\nEXPOSE 8000\n");
    jest.spyOn(console, "log").mockImplementation();
  });
  afterEach(() => {
    jest.restoreAllMocks();
    process.chdir(before);
    rmSync(root, { recursive: true });
  });

  test("a .dockerignore in UTF-16 is converted before the mounts are compared with it", async () => {
    writeFileSync(
      "../compose.yaml",
      'services: { web: { build: ., ports: ["8000"], volumes: ["./shop.db:/shop.db"] } }',
    );
    writeFileSync("../shop.db", "SQLite format 3\0");
    writeFileSync("../.dockerignore", Buffer.from("\ufefflog\r\n", "utf16le"));
    await runInit();
    expect(readFileSync("../.dockerignore", "utf8")).toMatch(/^log\r\n[^]*^shop\.db$/m);
  });

  test("a .dockerignore that cannot be converted stops it before it writes the project", async () => {
    writeFileSync("../.dockerignore", Buffer.from("log\r\n", "utf16le"));
    await expect(runInit()).rejects.toThrow(/\.dockerignore: .*save the file as UTF-8/);
    expect(existsSync("Pulumi.yaml")).toBe(false);
  });

  describe("the application's .env", () => {
    const git = (command: string) => execSync(`git -C .. ${command}`, { encoding: "utf8" });
    const listAdded = () => git("add --all --dry-run");
    beforeEach(() => {
      writeFileSync("../.env", "PASSWORD=a\n");
      git("init --quiet");
    });

    test("stays out of git, even if the repository is created later", async () => {
      rmSync("../.git", { recursive: true });
      await runInit();
      git("init --quiet");
      expect(listAdded()).toContain("Pulumi.yaml");
      expect(listAdded()).not.toContain(".env");
    });

    test("stays out of git if the project is in the application's folder", async () => {
      rmSync("../infra/node_modules", { recursive: true });
      process.chdir("..");
      await runInit();
      process.chdir("infra");
      expect(listAdded()).toContain("Pulumi.yaml");
      expect(listAdded()).not.toContain(".env");
    });

    test("is left alone if git tracks it", async () => {
      git("add .env");
      await runInit();
      expect(existsSync("../.gitignore")).toBe(false);
    });

    test.each([".env*\n", "!.env\n"])("is left alone if .gitignore has %j", async (rule) => {
      writeFileSync("../.gitignore", rule);
      await runInit();
      expect(readFileSync("../.gitignore", "utf8")).toBe(rule);
    });

    test.each([
      ["infra", ".", ""],
      ["infra, and git ignores it", ".", ".env\n"],
      ["the top folder", "..", ""],
      ["the top folder, and git ignores it", "..", ".env\n"],
    ])("is not committed by the manual's recipe in %s", async (_where, cwd, rule) => {
      await runInit();
      writeFileSync("../.gitignore", rule);
      writeFileSync("../.env.prod", "PASSWORD=b\n");
      const recipe = commandsIn(join(before, "docs/server.md"), "A new server");
      execSync(recipe.find((line) => line.startsWith("git add"))!.split(" && ")[0], { cwd });
      const staged = git("diff --cached --name-only").split("\n");
      expect(staged).toEqual(expect.arrayContaining([".dockerignore", "infra/Pulumi.dev.yaml"]));
      expect(staged.filter((file) => file.includes(".env"))).toEqual([]);
    });
  });

  test("the site is named after the application, whose build context stays the same", async () => {
    const digest = () => digestFiles({ folder: "..", dockerfile: "../Dockerfile" });
    mkdirSync("../node_modules");
    writeFileSync("../node_modules/needed.js", "");
    const original = digest();
    await runInit();
    expect(digest()).toBe(original);
    expect(readFileSync("Pulumi.dev.yaml", "utf8")).toMatch(
      /shop:app: \.\.\n[^]*namePrefix: shop-\n/,
    );
    expect(readFileSync("Pulumi.yaml", "utf8")).toContain("?metadata=skip");
  });

  test.each([true, false])(
    "with core.fileMode %s, git records the scripts as executable",
    async (hasModes) => {
      const run = (command: string) => execSync(command, { encoding: "utf8", stdio: "pipe" });
      run(`git init .. && git config core.fileMode ${hasModes}`);
      await runInit();
      const output = jest.mocked(console.log).mock.calls.join("\n");
      const hints = output.match(/git add .*/g) ?? [];
      expect(hints).toHaveLength(hasModes ? 0 : 1);
      for (const command of [...hints, "git add --all"]) run(command);
      expect(run("git ls-files --stage").match(/^100755/gm)).toHaveLength(4);
    },
  );

  describe("with a .dockerignore, and a Dockerfile that installs git", () => {
    const { isTTY } = process.stdin;
    afterEach(() => {
      process.stdin.isTTY = isTTY;
    });

    /** @param answer undefined without a terminal @returns the ignore file afterwards */
    async function initWith(answer?: string): Promise<string> {
      writeFileSync("../Dockerfile", "FROM debian\nRUN apt-get install -y git\nEXPOSE 8000\n");
      writeFileSync("../.dockerignore", "log");
      process.stdin.isTTY = answer !== undefined;
      const terminal = { question: async () => answer, close: jest.fn() };
      jest.mocked(createInterface).mockReturnValue(terminal as never);
      await init.run({ yes: false }, [], createContextFor());
      return readFileSync("../.dockerignore", "utf8");
    }

    test("Enter excludes infra and .git, and the output says how to undo that", async () => {
      expect(await initWith("")).toMatch(/^log\ninfra\n\.git\n/);
      expect(console.log).toHaveBeenCalledWith(
        "If your build needs .git, remove that line from ../.dockerignore.",
      );
    });

    test.each(["n", undefined])("the answer %s leaves the file unchanged", async (answer) => {
      expect(await initWith(answer)).toBe("log");
    });
  });

  test("the name in a compose file wins over the folder's", async () => {
    writeFileSync("../compose.yaml", "name: store\nservices: { web: { build: ., expose: [80] } }");
    await runInit();
    expect(readFileSync("Pulumi.dev.yaml", "utf8")).toMatch(
      /app: \.\.\/compose.yaml\n[^]*namePrefix: store-\n/,
    );
  });

  test("a folder with source code is refused, because the image would lose it", async () => {
    writeFileSync("main.py", "");
    await expect(runInit()).rejects.toThrow("has no compose.yaml and no Dockerfile");
  });

  test("an application that has a site gets no second one", async () => {
    writeFileSync("../Pulumi.yaml", "name: shop\nmain: scaling-lab.cjs\n");
    await expect(runInit()).rejects.toThrow("Move to a separate folder");
  });
});

function complete(content: Buffer, lines: string[]) {
  const folder = mkdtempSync(join(tmpdir(), "ignored-"));
  try {
    writeFileSync(join(folder, ".gitignore"), content);
    return completeIgnored(join(folder, ".gitignore"), lines);
  } finally {
    rmSync(folder, { recursive: true });
  }
}

test.each([
  ["", "a\nb\n"],
  ["# mine\nc", "# mine\nc\na\nb\n"],
  ["/a/\n", "/a/\nb\n"],
  ["a/\r\nb\r\n", undefined],
])("an ignore file %j gets only the lines that it lacks", (before, after) => {
  const completed = complete(Buffer.from(before), ["a", "b"]);
  expect(completed?.content.toString()).toBe(after);
});

test("an ignore file in UTF-16 becomes UTF-8, which git and Docker read", () => {
  const written = Buffer.from("\ufeffa\r\nMüller\r\n", "utf16le");
  expect(complete(written, ["a", "b"])).toEqual({
    content: Buffer.from("a\r\nMüller\r\nb\n"),
    added: ["b"],
  });
  expect(complete(written, ["a"])?.content).toEqual(Buffer.from("a\r\nMüller\r\n"));
});

test("an ignore file to which PowerShell has appended a line still gets the new ones", () => {
  const written = Buffer.concat([Buffer.from("dist\n"), Buffer.from("notes\n", "utf16le")]);
  expect(complete(written, ["a"])?.content).toEqual(Buffer.concat([written, Buffer.from("\na\n")]));
});

test("an ignore file in another encoding keeps its bytes", () => {
  const written = Buffer.from("Müller\n", "latin1");
  expect(complete(written, ["a"])?.content).toEqual(Buffer.concat([written, Buffer.from("a\n")]));
});

test.each([
  ["EXPOSE 8000\n", [8000]],
  ["expose 80/tcp 443 53/udp\n", [80, 443]],
  ["EXPOSE $PORT\n# EXPOSE 1\n", []],
  ["ENV NODE_ENV=production PORT=3000\nEXPOSE $PORT\n", [3000]],
  ["ENV PORT 3000\nEXPOSE ${PORT}/tcp 3000\n", [3000]],
  ["EXPOSE ${PORT:-5000}\n", [5000]],
  ["FROM node AS build\nEXPOSE 5173\nFROM nginx\nEXPOSE 80\n", [80]],
  ["FROM node AS base\nEXPOSE 3000\nFROM base\nCMD x\n", [3000]],
])("the ports of a Dockerfile: %j", (text, ports) => {
  expect(listExposed(text)).toEqual(ports);
});

test.each<[string, Service, DerivedSettings]>([
  [
    "port, address and number",
    { ports: [{ target: 80, published: "80" }], scale: 3 },
    { appService: "web", nodeCount: 3, httpPort: 80, publishAddress: "0.0.0.0,::" },
  ],
  [
    "a port that only this host can open",
    { ports: [{ target: 80, published: "8080", host_ip: "127.0.0.1" }], deploy: { replicas: 1 } },
    { appService: "web", nodeCount: 1, httpPort: 8080, publishAddress: "127.0.0.1" },
  ],
  ["no fixed port", { ports: [{ target: 80 }] }, { appService: "web", nodeCount: 1 }],
  [
    "one node for the files of a database",
    { expose: [80], volumes: [{ type: "volume", target: "/var/lib/mysql" }], scale: 2 },
    { appService: "web", nodeCount: 1 },
  ],
])("init keeps what a site had with Docker Compose: %s", (_, web, settings) => {
  const services = { web: { image: "shop", ...web } };
  expect(deriveSiteSettings({ name: "shop", services }).settings).toEqual(settings);
});

const publish = (...ports: string[]): Service => ({
  image: "example.test/shop",
  ports: ports.map((port) => {
    const [published, target] = port.split(":");
    return { published, target: Number(target) };
  }),
});
const data = [{ type: "volume", source: "data", target: "/data" }];
const built: Service = { build: { context: "/shop" } };

test.each<[string, Record<string, Service>, string]>([
  ["an application", { shop: publish("8080:80"), db: { image: "mariadb" } }, "shop:80 x1 at 8080"],
  ["data", { wiki: { ...publish("80:3000"), volumes: data } }, "wiki:3000 x1 at 80"],
  [
    "only a dashboard",
    { view: { ...publish("3000:3000"), image: "grafana/grafana" } },
    "view:3000 x1 at 3000",
  ],
  [
    "a dashboard beside databases and collectors",
    {
      search: { ...publish("9200:9200"), image: "elasticsearch:8" },
      collector: { ...publish("5044:5044"), image: "logstash:8" },
      view: { ...publish("5601:5601"), image: "kibana:8" },
    },
    "view:5601 x1 at 5601",
  ],
  ["a port that usually is a database's", { files: publish("9200:9200") }, "files:9200 x1 at 9200"],
  [
    "LDAP beside its page",
    { people: publish("3890:3890", "17170:17170") },
    "people:17170 x1 at 17170 and others",
  ],
  [
    "a second program of the same image",
    {
      crm: publish("8080:80"),
      push: { ...publish("8081:8080"), command: ["push"], depends_on: { crm: DEPENDS } },
    },
    "crm:80 x1 at 8080",
  ],
  [
    "an API on port 80",
    { shop: { ...built, ...publish("3000:3000") }, "shop-api": { ...built, ...publish("80:80") } },
    "shop:3000 x1 at 3000",
  ],
  [
    "its own certificate",
    { chat: { ...publish("80:80", "443:443"), volumes: data } },
    "chat:80 x1 at 80 and others",
  ],
  ["only HTTPS", { chat: publish("443:443") }, "chat:443 x1 at undefined and others"],
  ["nothing that decides", { one: publish("8080:80"), two: publish("8081:80") }, "one or two"],
])("init finds the web service, its port, nodes and address: %s", (_, services, expected) => {
  const { candidates, settings } = deriveSiteSettings({ name: "shop", services });
  const { appPort, appService, httpPort, keepPorts, nodeCount } = settings;
  const port = appPort ?? findWebPort(services[String(appService)] ?? {});
  const summary = `${appService}:${port} x${nodeCount} at ${httpPort}${keepPorts ? " and others" : ""}`;
  expect(candidates?.join(" or ") ?? summary).toBe(expected);
});

test("a choice between services keeps the address of each", () => {
  const services = { one: publish("8080:80"), two: publish("8081:80") };
  expect(deriveSiteSettings({ name: "shop", services }, "two").settings).toMatchObject({
    httpPort: 8081,
  });
  const { notes } = deriveSiteSettings({ name: "shop", services });
  expect(notes).toContain("  npx pulumi config set httpPort 8080");
});

const mount = (target: string, overrides: object = {}) => ({
  type: "bind",
  source: "/x",
  target,
  ...overrides,
});

test.each<[string, Service, boolean]>([
  ["a folder", { volumes: [mount("/data")] }, true],
  ["a volume", { volumes: [{ type: "volume", source: "files", target: "/data" }] }, true],
  ["a folder, with one replica", { volumes: [mount("/data")], scale: 1 }, true],
  ["nothing that others can change", { volumes: [mount("/data", { read_only: true })] }, false],
  ["an anonymous volume", { volumes: [{ type: "volume", target: "/data" }] }, true],
  ["a volume of its image", { allVolumes: [{ type: "volume", target: "/data" }] }, true],
  ["a cache", { volumes: [{ type: "volume", target: "/app/node_modules" }] }, false],
  ["memory", { volumes: [{ type: "tmpfs", target: "/data" }] }, false],
  ["a socket", { volumes: [mount("/x.sock", { source: "/run/x.sock" })] }, false],
  ["its settings", { volumes: [mount("/etc/nginx/nginx.conf")] }, false],
  ["a folder of Pi-hole", { volumes: [mount("/etc/pihole")] }, true],
  ["a volume below /etc", { volumes: [{ type: "volume", source: "x", target: "/etc/x" }] }, true],
])("one container becomes one node, and init names the risk of two: %s", (_, web, writes) => {
  const services = { web: { image: "shop", expose: [80], ...web } };
  const { notes, settings } = deriveSiteSettings({ name: "shop", services });
  expect(settings.nodeCount).toBe(1);
  expect(notes.join()).toContain("npx pulumi config set nodeCount 2");
  expect(notes.join()).toContain(writes ? "two could damage the data" : "nodes share no memory");
});

test.each<[string, boolean, Service]>([
  ["data", true, { volumes: [mount("/data")] }],
  ["a writable configuration file", true, { volumes: [mount("/etc/nginx/nginx.conf")] }],
  ["a read-only mount", false, { volumes: [{ ...mount("/data"), read_only: true }] }],
  [
    "its own order",
    false,
    { volumes: [mount("/data")], deploy: { update_config: { order: "start-first" } } },
  ],
])("init explains stop-first to a service with %s: %s", (_, isExplained, web) => {
  const services = { web: { image: "shop", expose: [80], ...web } };
  const { notes, settings } = deriveSiteSettings({ name: "shop", services });
  expect(/broken release.*only uploads/.test(notes.join())).toBe(isExplained);
  expect(settings.updateOrder).toBeUndefined();
});

test.each<Service>([{ scale: 3 }, { deploy: { replicas: 3 } }])(
  "each replica becomes a node, also with shared data: %j",
  (replicas) => {
    const web = { image: "shop", expose: [80], volumes: [mount("/data")], ...replicas };
    const { notes, settings } = deriveSiteSettings({ name: "shop", services: { web } });
    expect(settings.nodeCount).toBe(3);
    expect(notes).toEqual([
      "The nodes run the service web.",
      "As with Docker Compose: nodeCount 3",
    ]);
  },
);

test("one line names the role of each other service", () => {
  const depends_on = { migrate: { condition: "service_completed_successfully", required: true } };
  const services = {
    web: { image: "shop", expose: [80], depends_on },
    migrate: { image: "shop" },
    celery: { image: "shop", restart: "unless-stopped" },
    seed: { image: "shop" },
    db: { image: "postgres", restart: "always" },
  };
  expect(deriveSiteSettings({ name: "shop", services }, "web").notes).toContain(
    "Roles: migrate (awaited job), celery (worker), seed (worker or job), db (service).",
  );
});

test("a new site has one node if one of several possible web services writes to shared data", () => {
  const a = { build: { context: "." }, expose: [80] };
  const services = { a, b: { ...a, volumes: [mount("/data")] } };
  expect(deriveSiteSettings({ name: "shop", services }).settings).toEqual({ nodeCount: 1 });
});

test.each<[string, string[], Service]>([
  ["an API", ["routes.api /api"], { build: { context: "." } }],
  ["a port that only this host can open", [], { ports: [{ ...PORT, host_ip: "127.0.0.1" }] }],
  ["a database", [], { image: "bitnami/postgresql:16" }],
  ["a custom database image", [], { volumes: [mount("/var/lib/mysql")] }],
  ["an administrator's tool", [], { image: "adminer" }],
  ["what a proxy finds by its labels", [], { labels: { "traefik.enable": "true" } }],
])("init names the commands for routes: %s", (_, expected, api) => {
  const web = { build: { context: "." }, ports: [PORT], depends_on: { api: DEPENDS } };
  const services = { web, api: { image: "shop-api", ports: [PORT], ...api } };
  const { notes, settings } = deriveSiteSettings({ name: "shop", services });
  const commands = notes.join("\n").matchAll(/npx pulumi config set --path (.*)/g);
  expect([...commands].map(([, route]) => route)).toEqual(expected);
  expect(settings).not.toHaveProperty("routes");
});

test("what init prints fits into a terminal with 80 columns", () => {
  const files = buildProjectFiles("lab", { name: "shop", settings: {} });
  const width = Math.max(...files.map(({ path }) => path.length));
  const port = { target: 80, published: "65535", host_ip: "192.168.100.100" };
  const source = join(process.cwd(), "storage/uploads");
  const volumes = [mount("/usr/share/nginx/html", { source })];
  const services = {
    frontend: { image: "nginx", ports: [port], volumes, depends_on: { application: DEPENDS } },
    application: { build: { context: "." }, expose: [3000] },
  };
  const lines = [
    ...files.map(({ about }) => " ".repeat(width + 2) + about),
    ...wrapForTerminal(deriveSiteSettings({ name: "shop", services }).notes.join("\n")).split("\n"),
  ];
  expect(lines.length).toBeGreaterThan(15);
  expect(lines.filter((line) => line.length > 80)).toEqual([]);
});

describe("the site of a clone", () => {
  let folder: string;
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), "init-"));
    for (const name of ["clone/.pulumi-state/.pulumi/stacks", "shop"]) {
      mkdirSync(join(folder, name), { recursive: true });
    }
    for (const name of ["clone", "shop"]) {
      writeFileSync(join(folder, name, "Pulumi.yaml"), "name: lab\n");
    }
  });
  afterEach(() => rmSync(folder, { recursive: true }));

  test.each([
    ["../shop", "."],
    ["../shop/compose.yaml", "compose.yaml"],
    ["apps/blog", "../clone/apps/blog"],
    ["/srv/blog", "/srv/blog"],
  ])("continues with its state and settings; app %s becomes %s", (before, after) => {
    const [clone, shop] = ["clone", "shop"].map((name) => join(folder, name));
    writeFileSync(
      join(clone, "Pulumi.dev.yaml"),
      `config:\n  lab:app: ${before}\n  lab:nodeCount: 4\n`,
    );
    writeFileSync(join(clone, ".pulumi-state/passphrase"), "secret");
    expect(checkClone(clone)).toBe("lab");
    takeOverClone(clone, shop);
    expect(parse(readFileSync(join(shop, "Pulumi.dev.yaml"), "utf8"))).toEqual({
      config: { "lab:app": after, "lab:nodeCount": 4 },
    });
    expect(readFileSync(join(shop, ".pulumi-state/passphrase"), "utf8")).toBe("secret");
    expect(existsSync(join(shop, ".pulumi-state/.pulumi/stacks"))).toBe(true);
  });

  test("is refused while an update runs there, and so is a folder without a site", () => {
    const locks = join(folder, "clone/.pulumi-state/.pulumi/locks/dev");
    mkdirSync(locks, { recursive: true });
    writeFileSync(join(locks, "1.json"), "{}");
    expect(() => checkClone(join(folder, "clone"))).toThrow("npx scaling-lab repair");
    expect(() => checkClone(join(folder, "shop"))).toThrow("expected the clone that runs a site");
  });
});
