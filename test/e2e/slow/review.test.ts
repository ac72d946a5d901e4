/** `npx scaling-lab review` in a copy of this checkout that has its own git history. */
import { execFile, execFileSync } from "node:child_process";
import { appendFileSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { LAB_LABEL } from "../../../lib/engine/labels";
import { engine, LabCheckout } from "../../support/checkout";
import { declareOther, withOtherProvider } from "../../support/otherProvider";

/** Settings that cannot be deployed here: the secrets cannot be decrypted, and Docker's bridge uses the subnet. */
const SETTINGS = `config:
  dynamic-scaling-lab:app: ./shop/compose.yaml
  dynamic-scaling-lab:subnet: 172.17.0.0/24
  dynamic-scaling-lab:namePrefix: e2e-review-
  dynamic-scaling-lab:httpsRedirect: true
  dynamic-scaling-lab:tlsCertificate: { secure: "v1:a:b" }
  dynamic-scaling-lab:statsPassword: { secure: "v1:a:b" }
`;
const FILES = {
  "shop/compose.yaml": `services:
  web: { build: ./web, ports: ["8000:8000"] }
  db: { image: "postgres:16" }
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
  git("checkout", "--quiet", "-b", "shop");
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

function git(...args: string[]): void {
  const author = ["-c", "user.name=test", "-c", "user.email=test@example.com"];
  execFileSync("git", [...author, ...args], { cwd: lab.folder });
}

function edit(file: string, from: string, to: string): void {
  const path = join(lab.folder, file);
  const text = readFileSync(path, "utf8");
  expect(text).toContain(from);
  writeFileSync(path, text.replace(from, to));
}

async function review(...args: string[]) {
  const command = ["tools/pulumi/bin/scaling-lab", "review", ...args];
  const env = { ...process.env, PATH: withOtherProvider() };
  const options = { cwd: lab.folder, env, maxBuffer: 2 ** 26 };
  const running = promisify(execFile)(process.execPath, command, options);
  const outcome = await running.catch((error: unknown) => error);
  const { code = 0, stdout, stderr } = outcome as { code?: number; stdout: string; stderr: string };
  return { code, markdown: stdout, stderr };
}

/** A change, and the title of its review without the number of unchanged resources. */
const CHANGES: Record<
  string,
  { base: string; change: [file: string, from: string, to: string]; title: string }
> = {
  "documents only": {
    base: "lab",
    change: ["README.md", "# scaling-lab", "# Another title"],
    title: "haproxy.cfg unchanged",
  },
  "the number of nodes": {
    base: "lab",
    change: ["Pulumi.yaml", "nodeCount: 2", "nodeCount: 3"],
    title: "1 to create, 1 to update, haproxy.cfg +1 −0 lines",
  },
  "the template": {
    base: "lab",
    change: ["lib/haproxy/parts/process.hbs", "timeout queue 5s", "timeout queue 6s"],
    title: "1 to update, haproxy.cfg +1 −1 lines",
  },
  "a file of the lab's web application": {
    base: "lab",
    change: ["images/webapp/src/app.ts", 'hello: "world"', 'hello: "everybody"'],
    title: "6 to update, 2 to replace, haproxy.cfg unchanged",
  },
  "a file of an application with a compose file": {
    base: "shop",
    change: ["shop/web/page", "hello", "goodbye"],
    title: "6 to update, 2 to replace, haproxy.cfg unchanged",
  },
  "a compose file": {
    base: "shop",
    change: ["shop/compose.yaml", "postgres:16", "postgres:17"],
    title: "2 to update, haproxy.cfg unchanged",
  },
  "a route": {
    base: "routes",
    change: ["Pulumi.dev.yaml", "api: /api", "api: /v1"],
    title: "1 to update, haproxy.cfg +1 −1 lines",
  },
};

test.each(Object.entries(CHANGES))("a change of %s", async (_, { base, change, title }) => {
  git("checkout", "--quiet", base);
  edit(...change);
  const { code, markdown } = await review("HEAD");
  expect(markdown.split("\n")[1].replace(/\d+ unchanged; /, "")).toBe(`### ${title}`);
  expect(code).toBe(title === "haproxy.cfg unchanged" ? 0 : 1);
  const filters = { label: [`${LAB_LABEL}=review`] };
  expect(await engine.listContainers({ all: true, filters })).toEqual([]);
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
    expect(stderr).toContain("the program of more declares shop (lab:index:Lab)");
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
  ["an unknown commit", ["nosuch"], /^\nBASE, --head: got "nosuch", expected a commit, branch/],
])("the exit code for %s is 2", async (_, args, message) => {
  git("checkout", "--quiet", "-B", "broken", "lab");
  edit("Pulumi.yaml", "nodeCount: 2", "nodeCount: 0");
  git("commit", "--quiet", "--all", "--message=broken");
  expect(await review(...args)).toEqual({
    code: 2,
    markdown: "",
    stderr: expect.stringMatching(message) as string,
  });
});
