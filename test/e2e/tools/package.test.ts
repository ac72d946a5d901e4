/**
 * The package, installed beside a user's compose file, as in older projects. Runs the other commands of the manual as
 * they are written there. slow/nodeProject.test.ts installs it in a separate folder.
 */
import { appendFileSync, readdirSync } from "node:fs";
import { get } from "node:https";
import { join, resolve } from "node:path";
import { text } from "node:stream/consumers";
import { findFreePortRange } from "../../../lib/checks/freePorts";
import { findStateWriter } from "../../../lib/state/dockerProvider";
import type { RecordedResource } from "../../../lib/state/stackState";
import { findOfficialProvider } from "../../../tools/setup/officialProvider";
import { createTestCertificate } from "../../support/data/certificate";
import { eventually } from "../../support/lab/observe";
import { commandsIn } from "../../support/manual/commandsIn";
import { engine } from "../../support/lab/checkout";
import { buildSubnetCommand } from "../../support/projects/freeSubnet";
import { pathWithCli } from "../../support/projects/userEnvironment";
import { UserProject } from "../../support/projects/userProject";
import { readScript } from "../../support/servers/perl";
import { scenario } from "../../support/jest/scenario";
import { requireFromMachine } from "../../support/jest/needs";

const isOfficial = requireFromMachine("official-provider", findOfficialProvider() !== undefined);

const checkout = resolve(__dirname, "../../..");
const [first, init, ...others] = ["your-app.md", "updates.md", "operation.md"].flatMap((page) =>
  commandsIn(join(checkout, "docs", page)),
);
const install = first.split(" && ").at(-1)!;

const FILES = {
  // Pulumi's SDK does not accept this version, so npm installs the SDK below the package.
  "package.json": '{ "devDependencies": { "typescript": "7.1.2" } }',
  "docs/README.md": "# Shop\n",
  "server.pl": readScript("files.pl"),
  "database.pl": readScript("http.pl"),
  Dockerfile:
    'FROM debian:trixie-slim\nRUN date +%s%N >/built\nCOPY *.pl /\nEXPOSE 8000\nCMD ["perl", "/server.pl", "/site", "db:9000"]\n',
  "compose.yaml": `services:
  web: { build: ., ports: ["8000"], volumes: [".:/site"], depends_on: [db] }
  db: { build: ., command: perl /database.pl --port=9000 data }
`,
};

const project = new UserProject("e2e-shop");
const { folder } = project;
const run = project.run.bind(project);
let archive: string;

/** Fills in the manual's placeholder, and answers the commands that ask a question. */
const fill = (command: string) =>
  command
    .replace("git+URL", `"${archive}"`)
    .replace("~/", "")
    .replace("scaling-lab rollback", "$& --yes")
    .replace(/.* appSecrets\.database$/, "echo a secret | $&");
const list = async (name = "") => {
  const containers = await engine.listContainers({ filters: { name: [`^/e2e-shop-${name}`] } });
  return containers.map(({ Id }) => Id);
};
const output = async (name: string) => (await run(`npx pulumi stack output ${name}`)).trim();

beforeAll(async () => {
  project.write({ ...FILES, "certificate.pem": createTestCertificate("shop") });
  archive = project.pack();
  await run(fill(install));
});
afterAll(() => project.remove());

test("before init, each command says what is missing", async () => {
  await expect(run("npx scaling-lab start")).rejects.toThrow(
    "create a project with: npx scaling-lab init",
  );
});

describe("after init,", () => {
  let printed: string;
  let httpsPort: number;
  beforeAll(async () => {
    printed = await run(fill(init));
    await run(await buildSubnetCommand("e2e-shop"));
    httpsPort = await findFreePortRange("e2e-shop-https", 1);
    await run(`npx pulumi config set httpsPort ${httpsPort}`);
  });

  test("settings can be changed before the first start", async () => {
    const [guide] = /\S+your-app\.md/.exec(printed)!;
    expect(project.read(guide)).toContain("\n## Behind the balancer\n");
    expect(await run("npx pulumi config get nodeCount")).toBe("1\n");
    expect(project.read("Pulumi.dev.yaml")).toMatch(new RegExp(`httpsPort: "?${httpsPort}`));
  });

  describe("once the manual's commands have deployed the site,", () => {
    const rebuildAt = others.findIndex((command) => command.includes("--replace"));
    beforeAll(async () => {
      for (const command of others.slice(0, rebuildAt)) await run(fill(command));
    }, 1_800_000);
    afterAll(async () => {
      if ((await list()).length > 0) await run("npx scaling-lab clean --yes");
    });

    scenario("it is rebuilt, restarted and rolled back", (test) => {
      test.step("the manual's command rebuilds the images without the cache", async () => {
        // This layer installs Debian's packages.
        const readLayer = async () => {
          const { Image } = await engine.getContainer("e2e-shop-ha").inspect();
          return (await engine.getImage(Image).inspect()).RootFS.Layers![2];
        };
        const before = await readLayer();
        const readBuildTime = () => run("docker exec e2e-shop-s1 cat /built");
        const built = await readBuildTime();
        // The rollback below needs a previous version.
        appendFileSync(join(folder, "Dockerfile"), "ENV VERSION=2\n");
        await run(others[rebuildAt]);
        expect(await readLayer()).not.toBe(before);
        expect(await readBuildTime()).not.toBe(built);
      });

      for (const command of others.slice(rebuildAt + 1))
        test.step(command, () => run(fill(command)));
    });

    test("the application serves with its database and HTTPS, and cannot read the Pulumi state", async () => {
      const url = await output("url");
      expect(await (await fetch(url)).text()).toBe("data");
      expect((await fetch(`${url}/compose.yaml`)).status).toBe(200);
      const files = readdirSync(join(folder, ".pulumi-state"), {
        encoding: "utf8",
        recursive: true,
      });
      expect(files).toContain("passphrase");
      for (const file of files) {
        expect([file, (await fetch(`${url}/.pulumi-state/${file}`)).status]).toEqual([file, 404]);
      }
      const address = await output("httpsUrl");
      const status = await new Promise((resolve, reject) =>
        get(address, { rejectUnauthorized: false }, (response) => {
          response.resume();
          resolve(response.statusCode);
        }).on("error", reject),
      );
      expect(status).toBe(200);
    });

    test("`run` prints the command's output, and exits with its code", async () => {
      const command = "npx scaling-lab run sh -c 'echo migrating; exit 7'";
      expect(await run(`${command} || echo "code $?"`)).toBe("migrating\ncode 7\n");
    });

    test("`logs` shows the lines of all containers in the order of their time", async () => {
      const lines = ["s2 first", "s1 second", "s2 third"];
      for (const line of lines) {
        const [node, word] = line.split(" ");
        await run(`docker exec e2e-shop-${node} sh -c 'echo "marker ${word}" >/proc/1/fd/1'`);
        // Docker gives a line its time when it has read it.
        await eventually(() => run(`docker logs e2e-shop-${node} | grep "marker ${word}"`));
      }
      const shown = (await run("npx scaling-lab logs")).matchAll(/ (s\d) +marker (\w+)$/gm);
      expect([...shown].map(([, node, word]) => `${node} ${word}`)).toEqual(lines);
    });

    test("after `start`, plain `pulumi` has a selected stack, even if the state had none", async () => {
      await run("npx pulumi stack unselect && npx scaling-lab start");
      const variables = `PATH='${pathWithCli()}' PULUMI_CONFIG_PASSPHRASE_FILE=.pulumi-state/passphrase`;
      expect(await run(`${variables} pulumi stack --show-name`)).toBe("dev\n");
    });

    test("the official Docker provider manages the stack if it is installed", async () => {
      const { deployment } = JSON.parse(await run("npx pulumi stack export")) as {
        deployment: { resources: RecordedResource[] };
      };
      const expected = isOfficial ? "official" : "fallback";
      expect(findStateWriter(deployment.resources)).toBe(expected);
    });

    test("clean stops all nodes at the same time, also from a subfolder", async () => {
      const nodes = await list("s[0-9]");
      expect(nodes).toHaveLength(3);
      // The nodes then use up their grace period.
      project.write({ held: "" });
      const since = Date.now() / 1000;
      await run("npx scaling-lab clean --yes", "docs");
      expect(await list()).toEqual([]);
      // Each node gets SIGTERM before the first one is killed or exits.
      const filters = { event: ["kill", "die"], container: nodes };
      const events = await engine.getEvents({ since, until: Date.now() / 1000, filters });
      const ids = (await text(events))
        .trim()
        .split("\n")
        .map((line) => (JSON.parse(line) as { Actor: { ID: string } }).Actor.ID);
      expect(new Set(ids.slice(0, 3))).toEqual(new Set(nodes));
    });
  });
});
