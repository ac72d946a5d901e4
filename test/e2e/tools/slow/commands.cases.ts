import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { runInContainer } from "../../../../lib/engine/exec";
import { COMMANDS, loadCommand } from "../../../../tools/cli/commands";
import { findAlternative, type Kind, type Target } from "../../../../tools/cli/scope";
import {
  createBystanders,
  readInventory,
  type Inventory,
} from "../../../support/engine/bystanders";
import { engine, LabCheckout } from "../../../support/lab/checkout";
import {
  UNRELATED_RESOURCES,
  CREATE_PROJECT,
  git,
  NAME,
  type Project,
} from "../../../support/projects/commandProjects";
import {
  argumentsOf,
  COMMAND_TABLE,
  listCells,
  type Call,
} from "../../../support/projects/commandTable";
import { get, portOf } from "../../../support/lab/observe";

/** An installed package does not have the commands in workshop/. */
const isAvailable = (name: string, kind: Kind) =>
  kind !== "program" || !/\/workshop\/\w+\.ts$/.test(COMMANDS[name]);

/**
 * Declares tests that run every command in these kinds of project. A call may change only what the command declares,
 * and none of the bystanders: another site, containers, volumes, an image tag, and a resource of another provider.
 *
 * @param otherStack the stack of that other site
 */
export function testCommands(kinds: Kind[], otherStack: string): void {
  let otherSite: LabCheckout;
  beforeAll(async () => {
    otherSite = await LabCheckout.create(otherStack);
    await otherSite.scale(1);
  });
  afterAll(() => otherSite.remove());

  describe.each(kinds)("%s", (kind) => testKind(kind, () => otherSite));
}

function testKind(kind: Kind, getOtherSite: () => LabCheckout): void {
  let project: Project;
  let removeBystanders: () => Promise<void>;
  /** The inventory keys of the bystanders. */
  let bystanders: string[];
  /** The check of `start`, which deploys the site for the other commands. Its own test reports a failure. */
  let startCheck: Promise<void>;

  const readEngines = async () => ({
    ...(await readInventory(engine, getOtherSite().stack)),
    ...(await readInventory(project.engine, NAME)),
  });

  beforeAll(async () => {
    project = await CREATE_PROJECT[kind]();
    removeBystanders = await createBystanders(project.engine, NAME);
    const first = await readEngines();
    await project.prepare();
    const isBeside = (key: string) => UNRELATED_RESOURCES.some((name) => key.includes(name));
    bystanders = Object.keys(await readEngines()).filter((key) => key in first || isBeside(key));
  });
  beforeAll(async () => {
    startCheck = check("start");
    await Promise.allSettled([startCheck]);
  });
  afterAll(async () => {
    try {
      await project.pulumi("destroy", "--yes", "--skip-preview");
      await removeBystanders();
    } finally {
      await project.remove();
    }
  });

  /** Everything that a command could change, keyed by the names that commands use in `touches`. */
  async function observe() {
    const objects = Object.entries(await readEngines());
    const siteObjects = objects.filter(([key]) => !bystanders.includes(key));
    const isNode = (key: string) => new RegExp(`^container ${NAME}-s\\d`).test(key);
    const isVolume = (key: string) => key.startsWith("volume ");
    const pick = (test: (key: string) => boolean): Inventory =>
      Object.fromEntries(siteObjects.filter(([key]) => test(key)));
    const settings = `Pulumi.${NAME}.yaml`;
    const otherFiles = ["--", ".", `:!${settings}`];
    return {
      bystanders: Object.fromEntries(objects.filter(([key]) => bystanders.includes(key))),
      otherSite: (await get(portOf(getOtherSite(), "httpPort"))).status,
      otherProvider: readIfExists(project.otherLog),
      balancer: (await get(project.port).catch(() => undefined))?.status,
      nodes: pick(isNode),
      site: pick((key) => !isNode(key) && !isVolume(key)),
      volumes: pick(isVolume),
      settings: readIfExists(join(project.folder, settings)),
      state: readStateFile(project.folder),
      files: [["status", "--short"], ["diff"]].map((args) =>
        git(project.folder, ...args, ...otherFiles),
      ),
    };
  }

  /** Runs a command, and expects that nothing but `targets` changes. */
  async function expectOnly(targets: Target[], name: string, call: Call, env = {}): Promise<void> {
    const before = await observe();
    const site = kind === "program" && "site" in loadCommand(name).options ? ["--site", NAME] : [];
    const args = [name, ...site, ...project.extraArguments(name), ...(call.args ?? [])];
    const outcome = await run({ ...project, env: { ...project.env, ...env } }, args, call);
    const after = await observe();
    const parts: string[] = targets.includes("site") ? [...targets, "nodes", "balancer"] : targets;
    const allowed = Object.entries(after).filter(([part]) => parts.includes(part));
    const expected = { ...before, ...Object.fromEntries(allowed) };
    // New containers create their volumes, and the first update creates all resources of the program.
    if (targets.includes("site")) expected.volumes = { ...after.volumes, ...expected.volumes };
    if (name === "start") expected.otherProvider = "created record\n";
    expect({ ...after, ...outcome }).toEqual({
      ...expected,
      code: call.code ?? 0,
      output: expect.stringMatching(call.says) as string,
    });
  }

  async function check(name: string): Promise<void> {
    const declared = loadCommand(name);
    for (const cell of listCells(name, kind)) {
      if (cell === "refused") {
        const says = new RegExp(
          `${name} does not support .*${escape(findAlternative(declared, kind)!)}`,
        );
        await expectOnly([], name, { args: argumentsOf(name), says, code: declared.failed ?? 1 });
      } else {
        // A timer must not deploy a change of the program.
        const env = name === "update" ? { OTHER_TEXT: "changed" } : {};
        await expectOnly(declared.touches, name, cell, env);
      }
    }
    if (kind === "compose" && name !== "clean") await expectNoReloadInWorker();
  }

  const names = Object.keys(COMMAND_TABLE).filter(
    (name) => listCells(name, kind).length > 0 && isAvailable(name, kind),
  );
  for (const name of names) {
    if (name === "start") {
      test("start", () => startCheck);
    } else if (name === "close") {
      test("close and open", async () => {
        await check("close");
        await check("open");
      });
    } else if (name !== "open" && name !== "clean") {
      test(name, () => check(name));
    }
  }

  if (kind === "program") {
    test("start refuses to change a resource beside the site", () => {
      const says = /would also change record \(other:index:Record\)/;
      return expectOnly(["state"], "start", { says, code: 1 }, { OTHER_TEXT: "changed" });
    });
  } else {
    test("review refuses a base, and clean a stack, with a resource of another provider", async () => {
      git(project.folder, "commit", "--quiet", "--all", "--message=other provider");
      const says = /record \(other:index:Record\)/;
      await expectOnly([], "review", { args: ["HEAD", "--head", "HEAD^"], says, code: 2 });
      await expectOnly([], "clean", { args: argumentsOf("clean"), says, code: 1 });
    });
  }

  test("clean", async () => {
    if (kind === "program") return check("clean");
    const urn = `urn:pulumi:${NAME}::dynamic-scaling-lab::other:index:Record::record`;
    await project.pulumi("state", "delete", "--yes", urn);
    await check("clean");
    const { nodes, site, volumes } = await observe();
    const left = Object.keys({ ...nodes, ...site, ...volumes });
    // Docker lists a destroyed network of a Swarm until its last task has ended.
    const mayStay = (key: string) => kind === "swarm" && key.startsWith("network ");
    expect(left.filter((key) => !mayStay(key))).toEqual([]);
  });
}

/** Expects that no reload command has run in a container without a proxy. */
async function expectNoReloadInWorker(): Promise<void> {
  const worker = engine.getContainer(`${NAME}-shop-worker-1`);
  expect(await runInContainer(worker, ["ls", "/tmp"])).toMatchObject({ exitCode: 0, stdout: "" });
}

const escape = (text: string) => text.replace(/\W/g, "\\$&");

const readIfExists = (file: string) => (existsSync(file) ? readFileSync(file, "utf8") : "");

function readStateFile(folder: string): string {
  const stacks = join(folder, ".pulumi-state/.pulumi/stacks");
  return readFileSync(join(stacks, readdirSync(stacks)[0], `${NAME}.json`), "utf8");
}

async function run({ env, folder, program }: Project, args: string[], call: Call) {
  const child = spawn(program, args, { cwd: folder, env, stdio: ["ignore", "pipe", "pipe"] });
  let output = "";
  let interrupted: Promise<unknown> | undefined;
  const interrupt = async (match: string) => {
    try {
      await call.use?.(match);
    } finally {
      child.kill("SIGINT");
    }
  };
  for (const stream of [child.stdout, child.stderr]) {
    stream.setEncoding("utf8").on("data", (text: string) => {
      output += text;
      // The autoscaler reports a failed update, and continues.
      const [match] = call.says.exec(output) ?? /nodes; .*\n/.exec(output) ?? [];
      if (call.isEndless && match) interrupted ??= interrupt(match);
    });
  }
  const [code] = (await once(child, "close")) as [number | null];
  await interrupted;
  return { code, output };
}
