/** The lab with plain `pulumi`, on the Docker provider that this machine has. No test may depend on the launcher. */
import { rmSync, statSync } from "node:fs";
import { basename, join } from "node:path";
import { poll } from "../../../lib/engine/poll";
import {
  hasLock,
  hasStacks,
  readCheckpoint,
  readLogin,
  readSelectedStack,
} from "../../../lib/pulumi/internals/files";
import { trimHistory } from "../../../lib/pulumi/internals/trimHistory";
import { OLDEST_CLI, TESTED_CLI } from "../../../lib/pulumi/versions";
import { readProjectFile } from "../../../lib/settings/pulumiFiles";
import { findStateWriter } from "../../../lib/state/dockerProvider";
import type { RecordedResource } from "../../../lib/state/stackState";
import { findOfficialProvider } from "../../../tools/setup/officialProvider";
import { LabCheckout } from "../../support/lab/checkout";
import { commandsIn } from "../../support/manual/commandsIn";
import { listRespondingNodes, names } from "../../support/lab/observe";
import { attempt, run } from "../../support/lab/plainPulumi";
import { requireFromMachine } from "../../support/jest/needs";

const PROJECT = "dynamic-scaling-lab";
const isOfficial = requireFromMachine("official-provider", findOfficialProvider() !== undefined);

let lab: LabCheckout;
let firstOutput: string;

const up = (options = "") => run(lab, `pulumi up --skip-preview ${options}`);
const imageName = (image: string) => `${lab.config.namePrefix}lab-${image}:${lab.stack}`;

beforeAll(async () => {
  lab = await LabCheckout.create("e2e-plain");
  // A fresh clone has no stack, and a folder that all users can read.
  rmSync(join(lab.folder, ".pulumi-state"), { recursive: true });
  await lab.shell("mkdir -m 755 .pulumi-state");
  const readme = commandsIn("README.md");
  // Skips `npm install`, because the copy uses the packages of this checkout.
  const lines = readme.slice(readme.indexOf("npm install") + 1, readme.indexOf("pulumi up") + 1);
  expect(lines).toHaveLength(3);
  const script = lines.join("\n").replace(/ dev$/m, ` ${lab.stack}`);
  const { code, output } = await lab.shell(`export PULUMI_SKIP_CONFIRMATIONS=true\n${script}`);
  expect({ code, output }).toMatchObject({ code: 0 });
  firstOutput = output;
});
afterAll(() => lab.remove());

test("the README's commands deploy the lab, and only the owner can read the state", async () => {
  expect(await listRespondingNodes(lab, 2)).toEqual(names(2));
  expect(statSync(join(lab.folder, ".pulumi-state")).mode & 0o777).toBe(0o700);
});

test("the official provider manages the stack if it is installed; otherwise the fallback prints one notice", async () => {
  const { deployment } = JSON.parse(await run(lab, "pulumi stack export")) as {
    deployment: { resources: RecordedResource[] };
  };
  expect(findStateWriter(deployment.resources)).toBe(isOfficial ? "official" : "fallback");
  const countNotes = (output: string) =>
    output.split("Diagnostics:").at(-1)!.split("a fallback with").length - 1;
  expect(countNotes(firstOutput)).toBe(isOfficial ? 0 : 1);
  expect(countNotes(await up())).toBe(0);
});

test("the image for `docker run` has the gossip key, but not in its history", async () => {
  const key = await run(lab, `docker exec ${lab.config.namePrefix}s1 cat /etc/serf/key`);
  const image = imageName("webapp");
  expect(await run(lab, `docker run --rm --entrypoint cat ${image} /etc/serf/key`)).toBe(key);
  expect(await run(lab, `docker history --no-trunc ${image}`)).not.toContain(key);
});

/** Runs a preview while a source file has another text. */
async function previewWith(file: string, text: string, replacement: string) {
  const restore = lab.edit(file, text, replacement);
  return attempt(lab, "pulumi preview").finally(restore);
}

test("a CLI below the minimum version gets a warning, and still works", async () => {
  expect(firstOutput).not.toContain("CLI is older");
  const { code, output } = await previewWith("lib/pulumi/versions.ts", OLDEST_CLI, "99.0.0");
  expect(output).toContain("warning: the Pulumi CLI is older than 99.0.0");
  expect(code).toBe(0);
});

describe("Pulumi's internals", () => {
  const backend = () => join(lab.folder, ".pulumi-state");

  test("if the CLI no longer knows the query for the state, the error names the tested CLI", async () => {
    const { code, output } = await previewWith(
      "lib/pulumi/internals/runtime.ts",
      "readStackResourceOutputs",
      "removed",
    );
    expect(output).toContain(`use the tested CLI ${TESTED_CLI}`);
    expect(code).not.toBe(0);
  });

  test("the checkpoint file has the resources of the stack", async () => {
    const { deployment } = JSON.parse(await run(lab, "pulumi stack export")) as {
      deployment: { resources: object[] };
    };
    expect(hasStacks(backend())).toBe(true);
    expect(readCheckpoint(backend(), PROJECT, lab.stack)).toEqual(deployment.resources);
  });

  test("the workspace file has the selected stack", () => {
    const { url } = readProjectFile(lab.folder).backend!;
    // Pulumi can store the name with its organization and project.
    expect(basename(readSelectedStack(lab.folder, [url!])!)).toBe(lab.stack);
  });

  test("in a linked folder, `pulumi` and `npx pulumi` see each other's selection", async () => {
    const launcher = "tools/pulumi/bin/pulumi";
    const inLink = (command: string) => run(lab, `ln -sfn "$PWD" link && cd link && ${command}`);
    const readSelection = async (cli: string) => (await inLink(`${cli} stack --show-name`)).trim();
    try {
      await inLink("pulumi stack init second");
      expect(await readSelection(launcher)).toBe("second");
      await inLink(`${launcher} stack select ${lab.stack}`);
      expect([await readSelection("pulumi"), await readSelection(launcher)]).toEqual([
        lab.stack,
        lab.stack,
      ]);
    } finally {
      await run(lab, `rm link && pulumi stack rm second --yes && pulumi stack select ${lab.stack}`);
    }
  });

  test("the credentials file has the login", async () => {
    const folder = join(lab.folder, "login");
    await run(
      lab,
      `mkdir login && cd / && PULUMI_CREDENTIALS_PATH=${folder} pulumi login file://${folder}`,
    );
    const replaced = jest.replaceProperty(process, "env", { PULUMI_CREDENTIALS_PATH: folder });
    const login = readLogin();
    replaced.restore();
    expect(login).toBe(`file://${folder}`);
  });

  test("an update has a lock file while it runs", async () => {
    const isLocked = async () => hasLock(backend(), PROJECT, lab.stack);
    const [wasLocked] = await Promise.all([
      poll(isLocked, Boolean, { everyMs: 50, withinMs: 120_000 }),
      up(),
    ]);
    expect([wasLocked, await isLocked()]).toEqual([true, false]);
  });

  test("the history files are found", async () => {
    const readHistory = async () =>
      JSON.parse(await run(lab, "pulumi stack history --json")) as object[];
    await up();
    const [last] = await readHistory();
    trimHistory(backend(), 1);
    expect(await readHistory()).toEqual([last]);
  });

  test("the outputs of an image have its build arguments", async () => {
    const print =
      'console.log("STACK is", [...state.buildArgs.values()].map((args) => args.STACK).join(""));';
    const { output } = await previewWith("index.ts", "const plan =", `${print} const plan =`);
    expect(output).toContain(`STACK is ${lab.stack}`);
  });
});

test("a secret under the empty passphrase is refused, and the commands in the message fix it", async () => {
  await run(lab, "pulumi config set --secret statsPassword 'of a test'");
  const { code, output } = await attempt(lab, "pulumi up --skip-preview");
  expect(code).not.toBe(0);
  expect(output).toContain("statsPassword: got a secret under the empty passphrase");
  expect(output).not.toContain("of a test");
  const [, commands] = /with one: (npx .*\)")\./.exec(output)!;
  await run(lab, `${commands.replace("npx ", "tools/pulumi/bin/")}\npulumi up --skip-preview`);
});
