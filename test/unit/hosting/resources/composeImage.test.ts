/** Which edits rebuild an image. e2e/hosting/compose/slow/extraContexts.test.ts compares that with a real build. */
import fs, { mkdirSync, mkdtempSync, realpathSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, relative, resolve } from "node:path";
import { listSourceFolders } from "../../../../hosting/compose/buildContexts";
import {
  defineComposeImage,
  type ComposeImageInputs,
} from "../../../../hosting/resources/composeImage";
import { digestFiles } from "../../../../lib/engine/buildFiles";
import { listChangedFiles, readFileSources } from "../../../../lib/state/fileSources";

const ALLOW_LIST = { "app/Dockerfile.dockerignore": "*\n!app.py\n" };
const DENY_LIST = { "app/Dockerfile.dockerignore": "*.log\n" };
const TOOL_LIST = { "app/Dockerfile.dockerignore": "infra\n.git\n" };
const VERSION_LIST = { "app/Dockerfile.dockerignore": ".git\n!.git/refs\n" };
const OWN_LIST = { "library/.dockerignore": "notes.md\n" };

const workingFolder = process.cwd();
let folder: string;
let inputs: ComposeImageInputs;

function write(files: Record<string, string>): void {
  for (const [file, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, file)), { recursive: true });
    writeFileSync(join(folder, file), text);
  }
}

const check = async (olds?: ComposeImageInputs) => defineComposeImage().check!(inputs, olds);

beforeEach(() => {
  folder = realpathSync(mkdtempSync(join(tmpdir(), "extra-context-")));
  write({
    "app/Dockerfile": "",
    "app/app.py": "",
    "library/shared.py": "",
    "library/notes.md": "",
    "library/infra/Pulumi.yaml": "",
  });
  // The project is inside the additional context.
  process.chdir(join(folder, "library/infra"));
  const additional_contexts = { library: join(folder, "library"), base: "docker-image://debian" };
  const build = { context: join(folder, "app"), additional_contexts };
  inputs = { build, imageName: "web", __service: "web", __project: "shop", __folder: folder };
});
afterEach(() => {
  process.chdir(workingFolder);
  rmSync(folder, { recursive: true });
});

test.each([
  ["library/shared.py", {}, true],
  ["library/shared.py", ALLOW_LIST, true],
  ["library/build.log", DENY_LIST, true],
  ["library/notes.md", OWN_LIST, false],
  ["library/notes.md", { ...DENY_LIST, ...OWN_LIST }, false],
  ["app/notes.md", ALLOW_LIST, false],
  ["library/infra/Pulumi.dev.yaml", TOOL_LIST, false],
  ["library/infra/.pulumi-state/stack.json", ALLOW_LIST, false],
  ["library/infra/node_modules/package/index.js", TOOL_LIST, false],
  ["library/.git/HEAD", TOOL_LIST, false],
  ["library/infra/.git/HEAD", TOOL_LIST, false],
  ["library/.git/HEAD", DENY_LIST, true],
  ["library/.git/HEAD", VERSION_LIST, false],
  ["library/.git/refs/heads/main", VERSION_LIST, true],
  ["library/.git/refs/heads/main", { ...VERSION_LIST, "library/.dockerignore": ".git\n" }, false],
  ["library/infra/shared.py", TOOL_LIST, true],
  ["library/node_modules/package/index.js", ALLOW_LIST, true],
])("an edit of %s with %j is built and named: %s", async (file, ignoreFiles, isBuilt) => {
  write(ignoreFiles);
  const model = { name: "shop", services: { web: { build: inputs.build } } };
  const last = await check();
  const sources = readFileSources(listSourceFolders({ compose: { model } }));
  write({ [file]: "edited" });
  expect((await check(last)).files!.join() !== last.files!.join()).toBe(isBuilt);
  const named = listChangedFiles(sources, listSourceFolders({ compose: { model } }));
  expect(named.map((path) => resolve(path))).toEqual(isBuilt ? [join(folder, file)] : []);
});

test.each([
  [{}, false],
  [OWN_LIST, false],
  [{ ...DENY_LIST, ...OWN_LIST }, false],
  [ALLOW_LIST, true],
])("with %j, the digests of an older state cause a build: %s", async (ignoreFiles, isBuilt) => {
  write(ignoreFiles);
  const dockerfile = join(folder, "app/Dockerfile");
  const files = ["app", "library"].map((name) =>
    digestFiles({ folder: relative("", join(folder, name)), dockerfile }),
  );
  const upgraded = await check({ ...inputs, files });
  expect(upgraded.files!.join() !== files.join()).toBe(isBuilt);
  write({ "library/shared.py": "edited" });
  expect((await check(upgraded)).files).not.toEqual(upgraded.files);
});

test("services that share a build context read each of its files once", async () => {
  const ignoreFiles = { "app/c.Dockerfile.dockerignore": "notes.md\n", "app/notes.md": "" };
  write({
    "app/a.Dockerfile": "a",
    "app/b.Dockerfile": "b",
    "app/c.Dockerfile": "c",
    ...ignoreFiles,
  });
  const services = ["a", "b", "c"].map((name) => ({
    ...inputs,
    build: { ...inputs.build!, dockerfile: `${name}.Dockerfile` },
  }));
  const alone = await Promise.all(
    services.map(async (news) => defineComposeImage().check!(news, undefined)),
  );

  const opened = jest.spyOn(fs, "openSync");
  const listed = jest.spyOn(fs, "readdirSync");
  const type = defineComposeImage();
  expect(await Promise.all(services.map(async (news) => type.check!(news, undefined)))).toEqual(
    alone,
  );
  const count = ({ mock }: jest.SpyInstance, path: string) =>
    mock.calls.filter(([called]: string[]) => resolve(called) === join(folder, path)).length;
  expect([count(opened, "app/app.py"), count(opened, "library/shared.py")]).toEqual([1, 1]);
  // The third service ignores other files.
  expect(count(listed, "app")).toBe(2);
  jest.restoreAllMocks();
});
