/** Secrets from variables and inline configs, which Compose copies into a container instead of mounting them. */
import { scenario } from "../../../../support/jest/scenario";
import { ROLLBACK, UP } from "../../../../support/projects/releasingTeam";
import { APP, IDLE, SmallServices, WEB } from "../../../../support/projects/smallServices";

const PREVIEW = "npx pulumi preview --diff";
const EMPTY_PREVIEW = "npx pulumi preview --expect-no-changes";
const FILES = { secrets: ["key"], configs: ["sender"] };
const WORKER = { ...APP, ...FILES, command: IDLE };

const services = {
  web: {
    ...WEB,
    secrets: ["key"],
    depends_on: { migrate: { condition: "service_completed_successfully" } },
  },
  migrate: { build: ".", secrets: ["key"], command: "cat /run/secrets/key" },
  early: WORKER,
  late: { ...WORKER, depends_on: ["web"] },
  // This worker rewrites its config, so its file always differs from the compose file.
  rewriter: {
    ...APP,
    configs: ["sender"],
    command: `sh -c 'sleep 0.1; printf + >>/sender; exec ${IDLE}'`,
  },
  // This one replaces its config by a file whose time is in whole seconds, like that of Compose's copy.
  copier: {
    ...APP,
    configs: ["sender"],
    command: `sh -c 'sleep 0.1; cp -p /etc/debian_version /sender; exec ${IDLE}'`,
  },
  db: {
    ...FILES,
    image: "debian:trixie-slim",
    init: true,
    restart: "unless-stopped",
    command: IDLE,
    volumes: ["/data"],
  },
  // Only builds an image.
  common: { build: ".", deploy: { replicas: 0 } },
};

let site: SmallServices;
beforeEach(async () => {
  site = new SmallServices("e2e-copied");
  // With .env in the images, each new key would be a new version too.
  const files = {
    ".dockerignore": "*\n!app\n",
    "app/start.sh": "! grep -q rejected /run/secrets/key",
  };
  await site.prepare({ web: WEB }, files);
  site.configure({ compareSeconds: 0 });
  setSender("sender-1");
  setKey("first-key");
});
afterEach(() => site.removeSite());

function setSender(content: string): void {
  const parts = { secrets: { key: { environment: "KEY" } }, configs: { sender: { content } } };
  site.write({ "compose.yaml": JSON.stringify({ services, ...parts }) });
}

const setKey = (key: string) =>
  site.write({ ".env": `WEB_PORT=${site.ports.httpPort}\nKEY='${key}'\n` });

const read = (path: string, ...names: string[]) =>
  Promise.all(names.map((name) => site.run(`docker exec ${site.name}-${name} cat ${path}`)));

async function expectKey(key: string): Promise<void> {
  expect(await read("/run/secrets/key", "s1", "early-1", "late-1")).toEqual([key, key, key]);
}

const readStartTimes = (...names: string[]) => Promise.all(names.map(site.startTimeOf));

scenario("a variable secret and an inline config change", (test) => {
  let warning: string;

  test.step("a new site has no diff, although workers rewrite their config", async () => {
    await site.type(UP, "docker exec shop-db-1 sh -c 'echo rows > /data/table'");
    expect(await site.type(EMPTY_PREVIEW)).not.toContain("old content");
  });

  test.step("a rejected release gives the workers the key of the old nodes again", async () => {
    setKey("rejected-key");
    for (let attempt = 1; attempt <= 2; attempt++) {
      expect(await site.fail(UP)).toMatch(/The nodes, .* have the previous version/);
      await expectKey("first-key");
    }
    setKey("first-key");
    await site.type(UP);
    await expectKey("first-key");
  });

  test.step("a new key reaches the node and the workers, runs no job, and appears nowhere else", async () => {
    const starts = await readStartTimes("db-1", "rewriter-1", "migrate-1");
    setKey("second-$$key");
    const preview = await site.type(PREVIEW);
    expect(preview).toMatch(/Replaces the service early\. Replaces the service late/);
    expect(preview).toContain("Changed: secrets.key.");
    expect(preview).toMatch(/db-1: the old content of secrets.key .* unless this update/);
    warning = await site.type(UP);
    await expectKey("second-$$key");
    expect(await readStartTimes("db-1", "rewriter-1", "migrate-1")).toEqual(starts);
    const others = await site.type("npx pulumi stack export", "docker inspect shop-early-1");
    expect(preview + warning + others).not.toMatch(/(first|second)-\$*key/);
    expect(await site.type(EMPTY_PREVIEW)).toContain("db-1: the old content of secrets.key");
  });

  test.step("the warning's command gives the database the key, and keeps its data and the workers", async () => {
    const starts = await readStartTimes("s1", "early-1", "late-1");
    const [command] = /docker stop .*/.exec(warning)!;
    expect(await site.type(command)).not.toContain("old content");
    expect(await read("/run/secrets/key /data/table", "db-1")).toEqual(["second-$$keyrows\n"]);
    expect(await readStartTimes("s1", "early-1", "late-1")).toEqual(starts);
  });

  test.step("a new inline config reaches the workers, and restarts neither the node nor the database", async () => {
    const starts = await readStartTimes("s1", "db-1");
    await site.commit();
    setSender("sender-2");
    const review = await site.fail("npx scaling-lab review main");
    expect(review).toMatch(/Replaces the services copier, early(, migrate)? and rewriter\./);
    expect(review).toContain("db-1: the old content of configs.sender");
    const output = await site.type("npx pulumi up --yes");
    expect(output).toContain("Changed: configs.sender.");
    expect(output).toMatch(/db-1: the old content of configs.sender is still in the container; re/);
    const senders = await read("/sender", "early-1", "late-1", "rewriter-1");
    expect(senders).toEqual(["sender-2", "sender-2", "sender-2+"]);
    expect(await readStartTimes("s1", "db-1")).toEqual(starts);
    // A changed compose file runs the job, which then has the new key.
    expect(await site.type("docker logs shop-migrate-1")).toBe("second-$$key");
  });

  test.step("a rollback gives the workers the same key as the nodes", async () => {
    site.write({ "app/version": "2" });
    setKey("third-key");
    expect(await site.type("npx pulumi up --yes")).not.toContain("common can fail");
    setKey("second-$$key");
    await site.type(ROLLBACK);
    await expectKey("second-$$key");
  });
});

scenario("a site of version 0.6.0", (test) => {
  const install = (version?: string) => site.type(`npm install --save-dev ${site.pack(version)}`);

  test.step("the upgrade changes no service", async () => {
    await install("723147b1");
    // That release publishes these ports by default, and closing them would replace the node.
    site.configure({ adminPort: 0, nodePorts: 0 });
    await site.type(UP);
    await install();
    const preview = await site.type(PREVIEW);
    expect(preview.match(/(Replaces|Changed:) .*/g)).toEqual([
      "Replaces the balancer and ha-relay.",
      "Changed: scaling-lab's image ha and scaling-lab's image webapp.",
    ]);
    expect(preview).not.toMatch(/:Compose(?!Relay)|old content/);
  });

  test.step("the workers return to their key after a rejection, although the state lacks it", async () => {
    setKey("rejected-key");
    await site.fail(UP);
    await expectKey("first-key");
  });

  test.step("the next key reaches them", async () => {
    setKey("second-key");
    await site.type(UP);
    await expectKey("second-key");
  });
});
