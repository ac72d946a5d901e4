/** `npx scaling-lab review` in a copy of this checkout that has its own git history. See also reviewTruth.test.ts. */
import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { LAB_LABEL } from "../../../../lib/engine/labels";
import { engine, LabCheckout } from "../../../support/lab/checkout";
import { declareOther, withOtherProvider } from "../../../support/otherProvider";
import { readHeadlines, runGit, runReview } from "../../../support/lab/review";

/** Settings that cannot be deployed here: the secrets cannot be decrypted, and Docker's bridge uses the subnet. */
const SETTINGS = `config:
  dynamic-scaling-lab:app: ./shop/compose.yaml
  dynamic-scaling-lab:subnet: 172.17.0.0/24
  dynamic-scaling-lab:namePrefix: e2e-review-
  dynamic-scaling-lab:httpsRedirect: true
  dynamic-scaling-lab:tlsCertificate: { secure: "v1:a:b" }
  dynamic-scaling-lab:statsPassword: { secure: "v1:a:b" }
`;
const SWARM_SETTINGS = `config:
  dynamic-scaling-lab:orchestrator: swarm
  dynamic-scaling-lab:registry: registry.example:5000
  dynamic-scaling-lab:registryUser: me
  dynamic-scaling-lab:registryPassword: { secure: "v1:a:b" }
  dynamic-scaling-lab:statsPassword: { secure: "v1:a:b" }
`;
/** As on a CI runner, the file with the passwords is missing. */
const FILES = {
  "shop/.gitignore": "*.env\npassword\n",
  "shop/compose.yaml": `secrets: { password: { file: ./password } }
services:
  web: { build: ./web, ports: ["8000:8000"], env_file: web.env, secrets: [password] }
  db: { image: "postgres:16", environment: { POSTGRES_PASSWORD: "\${DB_PASSWORD:?}" } }
`,
  "shop/web/Dockerfile": "FROM debian:trixie-slim\nCOPY page /\n",
  "shop/web/page": "hello",
};

let lab: LabCheckout;
beforeAll(async () => {
  lab = await LabCheckout.create("e2e-review");
  mkdirSync(join(lab.folder, "shop/web"), { recursive: true });
  for (const [name, text] of Object.entries(FILES)) writeFileSync(join(lab.folder, name), text);
  git("init", "--quiet", "--initial-branch=lab");
  git("add", "--all");
  git("commit", "--quiet", "--message=lab");
  git("checkout", "--quiet", "-b", "swarm");
  appendFileSync(join(lab.folder, "Pulumi.dev.yaml"), SWARM_SETTINGS);
  git("commit", "--quiet", "--all", "--message=swarm");
  git("checkout", "--quiet", "-b", "shop", "lab");
  appendFileSync(join(lab.folder, "Pulumi.dev.yaml"), SETTINGS);
  // The site runs with the official Docker plugin, which would create containers.
  edit("Pulumi.yaml", "    - { name: docker, path: ./plugins/docker-auto }\n", "");
  git("commit", "--quiet", "--all", "--message=shop");
  git("checkout", "--quiet", "-b", "routes");
  appendFileSync(
    join(lab.folder, "shop/compose.yaml"),
    '  api: { build: ./web, expose: ["9000"] }\n',
  );
  appendFileSync(
    join(lab.folder, "Pulumi.dev.yaml"),
    "  dynamic-scaling-lab:routes: { api: /api }\n",
  );
  git("commit", "--quiet", "--all", "--message=routes");
});
afterEach(() => git("checkout", "--quiet", "--force", "lab"));
afterAll(() => lab.remove());

const git = (...args: string[]) => runGit(lab.folder, ...args);

function edit(file: string, from: string, to: string): void {
  const path = join(lab.folder, file);
  const text = readFileSync(path, "utf8");
  expect(text).toContain(from);
  writeFileSync(path, text.replace(from, to));
}

const review = (...args: string[]) =>
  runReview(lab.folder, args, { ...process.env, PATH: withOtherProvider() });

interface Change {
  base: string;
  change: [file: string, from: string, to: string];
  headline: string;
  detail: string;
}

const CHANGES: Record<string, Change> = {
  "a default in Pulumi.yaml": {
    base: "lab",
    change: ["Pulumi.yaml", "nodeCount: 2", "nodeCount: 3"],
    headline: "Adds s3. No interruption.",
    detail: "+  server s3 ",
  },
  "a document, without the files that git ignores": {
    base: "shop",
    change: ["README.md", "# scaling-lab", "# Another title"],
    headline: "No change in what was examined.",
    detail:
      "Not examined: shop/.env, which is not in git; shop/web.env, which is not in git; $DB_PASSWORD, which is not in git.",
  },
  "a prebuilt image": {
    base: "shop",
    change: ["shop/compose.yaml", "postgres:16", "postgres:17"],
    headline: "Replaces the service db.",
    detail: "Changed: db.image postgres:16 → postgres:17.",
  },
  "the certificate": {
    base: "shop",
    change: ["Pulumi.dev.yaml", 'Certificate: { secure: "v1:a:b', 'Certificate: { secure: "v1:a:c'],
    headline: "Replaces no container. No interruption.",
    detail: "Changed: tlsCertificate.",
  },
  "an encrypted number of nodes": {
    base: "shop",
    change: [
      "Pulumi.dev.yaml",
      "config:",
      'config:\n  dynamic-scaling-lab:nodeCount: { secure: "v1:a" }',
    ],
    headline: "Only partly examined.",
    detail: "Changed, with an unknown effect: the encrypted setting nodeCount.",
  },
  "a route": {
    base: "routes",
    change: ["Pulumi.dev.yaml", "api: /api", "api: /v1"],
    headline: "Reloads HAProxy with a changed haproxy.cfg. No interruption.",
    detail: "Changed: routes.api.",
  },
  "the template on a Swarm": {
    base: "swarm",
    change: ["lib/haproxy/haproxy.cfg.hbs", "roundrobin", "leastconn"],
    headline: "Replaces the balancer.",
    detail: "Interruption: the engines refuse connections",
  },
  "the application on a Swarm": {
    base: "swarm",
    change: ["images/webapp/src/app.ts", 'hello: "world"', 'hello: "everybody"'],
    headline: "Replaces s1 and s2 in a rolling update. No interruption.",
    detail: "Changed: images/webapp/src/app.ts.",
  },
};

test.each(Object.entries(CHANGES))("a change of %s", async (_, expected) => {
  const { base, change, detail, headline } = expected;
  git("checkout", "--quiet", base);
  edit(...change);
  const { code, markdown } = await review("HEAD");
  expect(markdown.replaceAll("`", "")).toContain(detail);
  expect(readHeadlines(markdown)).toEqual({ dev: headline });
  expect(markdown).not.toMatch(/[\w+/]{200}/);
  expect(code).toBe(headline.startsWith("No change") ? 0 : 1);
  const filters = { label: [`${LAB_LABEL}=review`] };
  expect(await engine.listContainers({ all: true, filters })).toEqual([]);
});

test("a new stack is reviewed as not deployed, and a new submodule as not examined", async () => {
  git("checkout", "--quiet", "-B", "more", "lab");
  writeFileSync(join(lab.folder, "Pulumi.server.yaml"), "");
  git("add", "--all");
  git("commit", "--quiet", "--message=server");
  expect(readHeadlines((await review("lab")).markdown)).toEqual({
    server: "Creates the site, with the balancer, s1 and s2. No interruption.",
    dev: "No change.",
  });
  git("update-index", "--add", "--cacheinfo", `160000,${"1".repeat(40)},shop/web/vendor`);
  git("commit", "--quiet", "--message=submodule");
  const { markdown } = await review("more^", "--head", "more", "--stack", "server");
  expect(readHeadlines(markdown)).toEqual({ server: "Only partly examined." });
});

describe("a base commit whose program declares additional resources", () => {
  const inFolder = (file: string) => join(lab.folder, ".git", file);
  const commit = (code: string) => {
    git("checkout", "--quiet", "-B", "more", "lab");
    appendFileSync(join(lab.folder, "index.ts"), code);
    git("commit", "--quiet", "--all", "--message=more");
    git("checkout", "--quiet", "lab");
  };
  const IN_UPDATE = 'if (!require("@pulumi/pulumi").runtime.isDryRun())';

  test("a site component is refused before its program runs as an update", async () => {
    const site = 'new (require("@pulumi/pulumi").ComponentResource)("lab:index:Lab", "shop");';
    const made = inFolder("made");
    commit(`${site}\n${IN_UPDATE} require("node:fs").writeFileSync("${made}", "");\n`);
    const { code, stderr } = await review("more");
    expect(existsSync(made)).toBe(false);
    expect(stderr).toContain("stack dev of more: the program declares shop (lab:index:Lab)");
    expect(code).toBe(2);
  });

  test("a resource of another provider that no preview shows is not created", async () => {
    const log = inFolder("other.log");
    commit(`${IN_UPDATE} ${declareOther(log)}`);
    const { code, stderr } = await review("more");
    expect(existsSync(log)).toBe(false);
    expect({ code, stderr }).toMatchObject({ code: 0 });
  });
});

test.each([
  ["a version that cannot be deployed", ["lab", "--head", "broken"], /nodeCount: got 0/],
  ["an unknown stack", ["lab", "--stack", "prod"], /--stack: got "prod", expected .*: dev/],
  ["an unknown commit", ["nosuch"], /^\nBASE, --head: got "nosuch", expected a commit, branch/],
])("the exit code for %s is 2", async (_, args, message) => {
  git("checkout", "--quiet", "-B", "broken", "lab");
  edit("Pulumi.yaml", "nodeCount: 2", "nodeCount: 0");
  git("commit", "--quiet", "--all", "--message=broken");
  const { code, markdown, stderr } = await review(...args);
  expect(stderr).toMatch(message);
  expect(markdown).not.toContain("No change");
  expect(code).toBe(2);
});

test.each([
  ["a setting", "Pulumi.yaml", "nodeCount: 2", "nodeCount: 0"],
  ["the template", "lib/haproxy/haproxy.cfg.hbs", "{{port}}", "{{prot}}"],
  ["Pulumi.yaml", "Pulumi.yaml", "runtime:", "runtime: ["],
])("the commit that repairs %s of the base is examined", async (_, file, from, to) => {
  git("checkout", "--quiet", "-B", "broken", "lab");
  edit(file, from, to);
  git("commit", "--quiet", "--all", "--message=broken");
  git("revert", "--no-edit", "HEAD");
  const { code, markdown } = await review("HEAD~");
  expect(readHeadlines(markdown)).toEqual({
    dev: "The head passes its preview. Its effect is unknown, because the base has an error.",
  });
  expect(markdown).toContain("stack dev of HEAD~: ");
  expect(code).toBe(1);

  edit("Pulumi.yaml", "nodeCount: 2", "nodeCount: -1");
  const failedRepair = await review("HEAD~");
  expect(failedRepair.stderr).toContain("nodeCount: got -1");
  expect(failedRepair.code).toBe(2);
});
