/** Compares what `review` and a plain preview say about ordinary changes with what the real update then does. */
import { execSync } from "node:child_process";
import { appendFileSync, cpSync, mkdirSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { applyPatch } from "diff";
import { nameOf } from "../../../../lib/engine/containerName";
import { writeStackConfig } from "../../../../tools/stack/stackConfig";
import { scenario } from "../../../support/jest/scenario";
import { engine, LabCheckout } from "../../../support/lab/checkout";
import { underLoads } from "../../../support/traffic/load";
import { configOnDisk } from "../../../support/lab/observe";
import { commitAll, readHeadlines, runGit, runReview } from "../../../support/lab/review";

interface Change {
  make: () => unknown;
  headline: string;
  /** Parts of the lines below the headline. */
  details?: string[];
  /** Set if the review makes its statement depend on a build, and the build yields the same image. */
  isSameImage?: true;
  /** Checks further statements of the review after the update. */
  verify?: (statement: string) => void;
}

const STACK = "e2e-truth";
const ROLLING = "Replaces s1 and s2 in a rolling update. No interruption.";
const COMPOSE = "shop/compose.yaml";
const COMPOSE_TEXT = `name: ${STACK}
services:
  web:
    build: ./web
    expose: ["8000"]
    environment: { VERSION: "1" }
    volumes: []
  db:
    image: debian:trixie-slim
    command: [sleep, "100000"]
    init: true
    volumes: ["data:/data", "./db.conf:/etc/db.conf"]
  # more
volumes: { data: {}, other: {} }
`;

let lab: LabCheckout;
const append = (file: string, text: string) => appendFileSync(join(lab.folder, file), text);
const set = (key: string, value: string | number) =>
  writeStackConfig(STACK, key, String(value), lab.folder);

const EDIT_DOCUMENT: Change = {
  make: () => append("README.md", "More.\n"),
  headline: "No change.",
};

const SCALING_STEPS: Record<string, Change> = {
  "more nodes": {
    make: () => set("nodeCount", 4),
    headline: "Adds s3 and s4. No interruption.",
    details: ["Changed: nodeCount 2 → 4."],
  },
  "fewer nodes": {
    make: () => set("nodeCount", 2),
    headline: "Removes s3 and s4. No interruption.",
  },
};

const LAB_CHANGES: Record<string, Change> = {
  "the memory limit": {
    make: () => set("nodeMemory", 256),
    headline: "Replaces no container. No interruption.",
    details: ["Changed: nodeMemory 512 → 256."],
  },
  "a port of the balancer": {
    make: () => set("adminPort", 0),
    headline: "Replaces the balancer.",
    details: ["Interruption: nobody can open the site"],
  },
};

const ADD_CACHE: Change = {
  make() {
    lab.edit(COMPOSE, "# more", 'cache: { build: ./web, expose: ["8000"] }');
    lab.edit(COMPOSE, "VERSION:", "CALLS: cache, VERSION:");
  },
  headline: "Replaces s1 and s2 in a rolling update. Adds the service cache. No interruption.",
};

function removeCache(): void {
  lab.edit(COMPOSE, /cache: .*/, "# more");
  lab.edit(COMPOSE, "CALLS: cache, ", "");
}

const APP_CHANGES: Record<string, Change> = {
  "a file of the application": {
    make: () => append("shop/web/app.mjs", "// A new version.\n"),
    headline: ROLLING,
    details: ["Changed: shop/web/app.mjs."],
  },
  "a file that the Dockerfile does not copy": {
    make: () => append("shop/web/notes.md", "Notes.\n"),
    headline: ROLLING,
    details: ["Changed: shop/web/notes.md.", "depends on the result of a build"],
    isSameImage: true,
  },
  "a variable": {
    make: () => lab.edit(COMPOSE, 'VERSION: "1"', 'VERSION: "2"'),
    headline: ROLLING,
    details: ["Changed: web.environment."],
  },
};

const SERVICE_STEPS: Record<string, Change> = {
  "a new service that the web service calls": ADD_CACHE,
  "a removed service that the old version calls": {
    make: removeCache,
    headline: "Replaces s1 and s2 in a rolling update. Removes the service cache. No interruption.",
  },
  "the same service again": ADD_CACHE,
  "a new route": {
    make: () => set("routes", '{"cache":"/cache"}'),
    headline: `Adds cache.1 and ha-relay.cache. Stops ${STACK}-cache-1 once the nodes are healthy. Reloads HAProxy with a changed haproxy.cfg.`,
    details: ["Interruption: calls to cache fail"],
  },
  "a removed service with a route": {
    make() {
      removeCache();
      set("routes", "{}");
    },
    headline:
      "Removes cache.1 and ha-relay.cache. Replaces s1 and s2 in a rolling update. Reloads HAProxy with a changed haproxy.cfg. " +
      "Removes the service cache. No interruption.",
  },
};

const MOUNT_CHANGES: Record<string, Change> = {
  "the database's volume": {
    make: () => lab.edit(COMPOSE, "data:/data", "other:/data"),
    headline: "Replaces the service db.",
    details: [`Data at risk: db no longer has the volume ${STACK}_data at /data`],
  },
  "a mounted file": {
    make() {
      // An edit in place would reach the container before the merge.
      rmSync(join(lab.folder, "shop/db.conf"));
      append("shop/db.conf", "more\n");
    },
    headline: "Changes mounted files.",
    details: ["db mounts shop/db.conf.", "keeps the old content"],
    verify(statement) {
      const run = (command: string) =>
        execSync(command, { cwd: join(lab.folder, "shop"), encoding: "utf8" });
      const read = `docker exec ${STACK}-db-1 cat /etc/db.conf`;
      expect(run(read)).toBe("");
      run(/until you run[^:]*: (.*)/.exec(statement)![1]);
      expect(run(read)).toBe("more\n");
    },
  },
  "one node with a volume": {
    make() {
      set("nodeCount", 1);
      lab.edit(COMPOSE, "volumes: []", 'volumes: ["data:/files"]');
    },
    headline:
      "Removes s2. Stops s1, and then starts the new version. Reloads HAProxy with a changed haproxy.cfg.",
    details: ["Interruption: requests wait until the new version serves"],
  },
};

/** Ids of the site's containers, by the names that a review uses. */
async function readContainers(): Promise<Map<string, string>> {
  const ids = new Map<string, string>();
  for (const container of await engine.listContainers({ all: true })) {
    const [, name] = new RegExp(`^${STACK}-(.+?)(-1)?$`).exec(nameOf(container)) ?? [];
    if (name) ids.set(name === "ha" ? "the balancer" : name, container.Id);
  }
  return ids;
}

function compareContainers(before: Map<string, string>, after: Map<string, string>) {
  const names = [...after.keys()].sort();
  return {
    added: names.filter((name) => !before.has(name)),
    removed: [...before.keys()].filter((name) => !after.has(name)).sort(),
    replaced: names.filter((name) => before.has(name) && before.get(name) !== after.get(name)),
  };
}

/** The containers that a headline names, in the form of {@link compareContainers}. */
function parseHeadline(headline: string) {
  const findNames = (verb: string) =>
    [
      ...headline.matchAll(
        new RegExp(`${verb} (?:the services? )?(.+?)(?:\\.(?: |$)| in a |, and then)`, "g"),
      ),
    ]
      .flatMap(([, names]) => names.split(/, | and /))
      .filter((name) => name !== "no container" && !name.includes(" once "))
      .sort();
  return {
    added: findNames("Adds"),
    removed: findNames("Removes"),
    replaced: findNames("(?:Replaces|Stops)"),
  };
}

async function expectTrueReview(
  { details = [], headline, isSameImage, make, verify }: Change,
  postStatus: number,
) {
  make();
  commitAll(lab.folder);
  runGit(lab.folder, "reset", "--hard", "HEAD^");
  runGit(lab.folder, "merge", "ORIG_HEAD");
  const { code, markdown } = await runReview(lab.folder, ["HEAD^", "--stack", STACK]);
  expect(readHeadlines(markdown)).toEqual({ [STACK]: headline });
  expect(code).toBe(headline === "No change." ? 0 : 1);
  const [statement] = markdown.replaceAll("`", "").split("<details>");
  for (const detail of details) expect(statement).toContain(detail);

  const preview = await lab.succeed("preview", "--stack", STACK);
  if (markdown.includes("<details>")) {
    for (const line of [headline, ...details]) expect(preview).toContain(line);
  } else {
    expect(preview).not.toMatch(/Summary| to (create|update|replace|delete)/);
  }

  const containers = await readContainers();
  const config = await configOnDisk(lab);
  const update = async () => void (await lab.up());
  const options = { rate: 10, postRate: 2, expectedStatuses: { GET: 200, POST: postStatus } };
  const [{ lost }] = await underLoads([Number(lab.config.httpPort)], update, options);
  if (!statement.includes("Interruption:")) expect(lost).toEqual([]);
  const stated = { ...parseHeadline(headline), ...(isSameImage && { replaced: [] }) };
  expect(compareContainers(containers, await readContainers())).toEqual(stated);
  const [, diff = ""] = /^haproxy\.cfg:\n\n```diff\n([^]*?\n)```$/m.exec(markdown) ?? [];
  expect(applyPatch(config, diff)).toBe(await configOnDisk(lab));
  verify?.(statement);
}

async function deploy(): Promise<void> {
  runGit(lab.folder, "init", "--quiet");
  commitAll(lab.folder);
  await lab.up();
}

describe("the lab", () => {
  beforeAll(async () => {
    lab = await LabCheckout.create(STACK);
    await deploy();
  });
  afterAll(() => lab.remove());

  test("a document", () => expectTrueReview(EDIT_DOCUMENT, 404));

  scenario("scaling up and down", (test) => {
    for (const [name, change] of Object.entries(SCALING_STEPS)) {
      test.step(name, () => expectTrueReview(change, 404));
    }
  });

  test.each(Object.entries(LAB_CHANGES))("%s", (_, change) => expectTrueReview(change, 404));
});

describe("a compose file", () => {
  beforeAll(async () => {
    lab = await LabCheckout.create(STACK);
    mkdirSync(join(lab.folder, "shop"));
    cpSync(join(__dirname, "../../../support/rolloutApp"), join(lab.folder, "shop/web"), {
      recursive: true,
    });
    writeFileSync(join(lab.folder, COMPOSE), COMPOSE_TEXT);
    append("shop/db.conf", "");
    const settings = { app: COMPOSE, appService: "web", appPort: 8000, compareSeconds: 2 };
    for (const [key, value] of Object.entries(settings)) set(key, value);
    await deploy();
  });
  afterAll(() => lab.remove(STACK));

  test.each(Object.entries(APP_CHANGES))("%s", (_, change) => expectTrueReview(change, 200));

  scenario("a service is added, routed and removed", (test) => {
    for (const [name, change] of Object.entries(SERVICE_STEPS)) {
      test.step(name, () => expectTrueReview(change, 200));
    }
  });

  test.each(Object.entries(MOUNT_CHANGES))("%s", (_, change) => expectTrueReview(change, 200));
});
