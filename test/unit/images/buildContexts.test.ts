import { execFile, execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import {
  appendFileSync,
  cpSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  symlinkSync,
  unlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { basename, dirname, join, relative, resolve } from "node:path";
import { promisify } from "node:util";
import { buildSync } from "esbuild";
import { BUNDLING } from "../../../images/buildContexts";
import { listCheckoutFiles } from "../../support/data/checkoutFiles";
import { leaveFiles, listStrayFiles } from "../../support/data/strayFiles";

const original = resolve(__dirname, "../../..");
let folder: string;
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), "build-contexts-"));
  for (const file of listCheckoutFiles(original)) {
    cpSync(join(original, file), join(folder, "repository", file), { force: true });
  }
  const git = (...args: string[]) =>
    execFileSync("git", ["-c", "user.name=t", "-c", "user.email=t@t", ...args], {
      cwd: join(folder, "repository"),
      stdio: "ignore",
    });
  git("init");
  git("add", "--all");
  git("commit", "--message", "test");
});
afterAll(() => rmSync(folder, { recursive: true }));

const PREPARE = 'require("./images/buildContexts").prepareBuildContexts()';

/** Clones the repository and prepares the build contexts. Returns the mode and the digest of every file. */
function prepare(name: string, umask: string, ...options: string[]): Record<string, string> {
  const clone = join(folder, name);
  const shell = (script: string, cwd: string, ...args: string[]) =>
    execFileSync("sh", ["-c", `umask ${umask} && ${script}`, "sh", ...args], {
      cwd,
      stdio: "pipe",
    });
  shell('git clone "$@"', folder, ...options, "repository", name);
  symlinkSync(join(original, "node_modules"), join(clone, "node_modules"));
  const run = 'node --require ./typescript.cjs --eval "$1"';
  // The second run finds the folders complete, but with other modes.
  shell(`${run} && chmod -R g+w images/dist && ${run}`, clone, PREPARE);
  return digestContexts(clone);
}

function prepareAgain(clone: string): void {
  const args = ["--require", "./typescript.cjs", "--eval", PREPARE];
  execFileSync(process.execPath, args, { cwd: clone, stdio: "pipe", timeout: 300_000 });
}

function digestContexts(clone: string): Record<string, string> {
  const contexts = join(clone, "images/dist");
  const entries = readdirSync(contexts, { recursive: true, withFileTypes: true });
  // The file `sources` is not part of any build context.
  const files = entries.filter(({ name }) => name !== "sources");
  return Object.fromEntries(
    files.map((entry) => {
      const path = join(entry.parentPath, entry.name);
      const content = entry.isFile() ? readFileSync(path) : "";
      const digest = createHash("sha256").update(content).digest("hex");
      return [relative(contexts, path), `${statSync(path).mode.toString(8)} ${digest}`];
    }),
  );
}

test("a change of this snapshot replaces containers on every site; see CONTRIBUTING.md", () => {
  const files = Object.entries(prepare("snapshot", "022")).sort();
  const digestOf = (image: string) => {
    const inContext = files.filter(([path]) => path.startsWith(`${image}/`));
    return createHash("sha256").update(JSON.stringify(inContext)).digest("hex").slice(0, 12);
  };
  expect({
    "base: replaces every balancer and the lab's nodes": digestOf("base"),
    "ha: replaces every balancer": digestOf("ha"),
    "webapp: replaces the lab's nodes": digestOf("webapp"),
  }).toMatchSnapshot();
});

test("the build contexts do not depend on the path, the umask or the line endings of a checkout", () => {
  const usual = prepare("usual", "022");
  expect(Object.keys(usual)).toEqual(
    expect.arrayContaining(["base/Dockerfile", "ha/configurator.js", "webapp/server.js"]),
  );
  expect(Object.values(usual).filter((entry) => !/^(40755|100755|100644) /.test(entry))).toEqual(
    [],
  );
  const options = ["--config", "core.autocrlf=true", "--config", "core.fileMode=false"];
  expect(prepare("with a space", "077", ...options)).toEqual(usual);
});

test("files of desktops and editors change no build context", () => {
  const before = prepare("opened", "022");
  const clone = join(folder, "opened");
  const folders = ["lib/haproxy/parts", "images/base", "images/ha/src", "images/dist/webapp"];
  // Git leaves the folder of a removed service if it has such files.
  const services = ["app", "removed"].map((name) => `images/webapp/rootfs/etc/s6/${name}`);
  for (const path of [...folders, ...services])
    leaveFiles(join(clone, path), listStrayFiles("main.ts"));
  prepareAgain(clone);
  expect(digestContexts(clone)).toEqual(before);
  // A changed source makes the next run rewrite the contexts.
  writeFileSync(join(clone, "lib/unused.ts"), "");
  prepareAgain(clone);
  expect(digestContexts(clone)).toEqual(before);
});

test("programs that start at the same time all read complete build contexts", async () => {
  const before = prepare("crowded", "022");
  const clone = join(folder, "crowded");
  // Like Pulumi, each program reads the contexts while the others may still be writing them.
  const script = `${PREPARE};
    const { digestFiles } = require("./lib/engine/buildFiles");
    for (const folder of ["base", "ha", "webapp"].map((image) => "images/dist/" + image))
      console.log(digestFiles({ folder, dockerfile: folder + "/Dockerfile" }));`;
  const args = ["--require", "./typescript.cjs", "--eval", script];
  const read = async () =>
    (await promisify(execFile)(process.execPath, args, { cwd: clone })).stdout;
  const complete = await read();
  for (let round = 0; round < 6; round++) {
    if (round % 2 === 0) rmSync(join(clone, "images/dist"), { recursive: true });
    else appendFileSync(join(clone, "lib/unused.ts"), "\n");
    const digests = await Promise.all([read(), read(), read(), read()]);
    expect(new Set(digests)).toEqual(new Set([complete]));
    expect(digestContexts(clone)).toEqual(before);
  }
});

test("a build context follows when a file is added, becomes a folder, and is removed", () => {
  const before = prepare("changing", "022");
  const clone = join(folder, "changing");
  const source = join(clone, "images/webapp/public");
  const listAdded = () => {
    prepareAgain(clone);
    return Object.keys(digestContexts(clone)).filter((path) => !(path in before));
  };
  writeFileSync(source, "");
  expect(listAdded()).toEqual(["webapp/public"]);
  rmSync(source);
  mkdirSync(source);
  writeFileSync(join(source, "index.html"), "");
  expect(listAdded()).toEqual(["webapp/public", "webapp/public/index.html"]);
  rmSync(source, { recursive: true });
  expect(listAdded()).toEqual([]);
});

test("after `npm start`, the programs can import subfolders, JavaScript and JSON, and their types are checked", () => {
  prepare("edited", "022");
  const clone = join(folder, "edited");
  // Of the packages with types, `npm start` installs only that of Node.js.
  unlinkSync(join(clone, "node_modules"));
  mkdirSync(join(clone, "node_modules/@types"), { recursive: true });
  for (const name of readdirSync(join(original, "node_modules"))) {
    const path = join("node_modules", name === "@types" ? "@types/node" : name);
    symlinkSync(join(original, path), join(clone, path));
  }
  const prepareWith = (additions: Record<string, string>) => {
    for (const [name, text] of Object.entries(additions)) {
      mkdirSync(dirname(join(clone, "images", name)), { recursive: true });
      appendFileSync(join(clone, "images", name), text);
    }
    prepareAgain(clone);
  };
  prepareWith({
    "ha/src/main.ts": "// A newer version.",
    "webapp/public/src/main.js": "",
    "webapp/src/NOTES.md": "notes",
    "webapp/src/globals.d.ts": "type Greeting = string;",
    "webapp/src/a.json": '{ "a": "from JSON" }',
    "webapp/src/b.js": 'exports.b = "from CommonJS";',
    "webapp/src/c.mjs": 'export const c = "from a module";',
    "webapp/src/routes/hello.ts": `import data from "../a.json"; import { b } from "../b"; import { c } from "../c.mjs";
      const all: Greeting[] = [data.a, b, c]; console.log(all);`,
    "webapp/src/app.ts": 'import "./routes/hello";',
  });
  const bundled = readFileSync(join(clone, "images/dist/webapp/server.js"), "utf8");
  expect(bundled.replaceAll("\\\n", "").match(/"from (JSON|CommonJS|a module)"/g)).toHaveLength(3);
  expect(Object.keys(digestContexts(clone))).toContain("webapp/public/src/main.js");

  const mistakes = {
    "webapp/src/routes/hello.ts": "all.push(1);",
    "webapp/src/app.ts": "export interface Identity { zone: string }",
  };
  expect(() => prepareWith(mistakes)).toThrow(/routes\/hello\.ts\(2,[^]*server\.ts\(\d+,/);
});

test("`import.meta` is refused in the lab's TypeScript files only, and an unused `@ts-expect-error` passes", () => {
  prepare("meta", "022");
  const clone = join(folder, "meta");
  const source = join(clone, "images/webapp/src");
  mkdirSync(join(clone, "images/webapp/node_modules/modern"), { recursive: true });
  const exported = "export const here = () => import.meta.url;";
  writeFileSync(join(clone, "images/webapp/node_modules/modern/index.js"), exported);
  writeFileSync(join(source, "plain.mjs"), exported);
  const imports = ["modern", "./plain.mjs"].map(
    (name, i) =>
      `// @ts-expect-error\nimport { here as h${i} } from "${name}";\nconsole.log(h${i});\n`,
  );
  appendFileSync(join(source, "app.ts"), imports.join(""));
  prepareAgain(clone);

  writeFileSync(join(source, "own.ts"), `\n${exported}`);
  appendFileSync(join(source, "app.ts"), 'import { here } from "./own";\nconsole.log(here);\n');
  expect(() => prepareAgain(clone)).toThrow("images/webapp/src/own.ts:2: `import.meta` is empty");
  // The refusal has not turned the type check off.
  writeFileSync(join(source, "own.ts"), "export const here: string = 1;");
  expect(() => prepareAgain(clone)).toThrow(/because\n +images\/webapp\/src\/own\.ts\(1,.*TS2322/);
});

test("a symbolic link in an image keeps its target, can be removed, and changes nothing there", () => {
  const before = prepare("linked", "022");
  const clone = join(folder, "linked");
  const outside = mkdtempSync(join(folder, "target-"));
  const backup = join(outside, "notes.txt~");
  const secret = join(outside, "key");
  for (const file of [backup, secret]) writeFileSync(file, "", { mode: 0o600 });
  const targets = {
    dangling: "/run/only-in-the-container",
    file: "s6/app/run",
    folder: "s6/app",
    outside,
  };
  for (const [name, target] of Object.entries(targets)) {
    symlinkSync(target, join(clone, "images/webapp/rootfs/etc", name));
  }
  prepareAgain(clone);
  for (const [name, target] of Object.entries(targets)) {
    expect(readlinkSync(join(clone, "images/dist/webapp/rootfs/etc", name))).toBe(target);
  }
  for (const name of Object.keys(targets))
    unlinkSync(join(clone, "images/webapp/rootfs/etc", name));
  prepareAgain(clone);
  expect(digestContexts(clone)).toEqual(before);
  for (const file of [backup, secret]) expect(statSync(file).mode & 0o777).toBe(0o600);
});

test("a named pipe that s6 has left in an image changes no build context", () => {
  const before = prepare("supervised", "022");
  const clone = join(folder, "supervised");
  const supervise = join(clone, "images/webapp/rootfs/etc/s6/app/supervise");
  mkdirSync(supervise);
  execFileSync("mkfifo", [join(supervise, "control")]);
  prepareAgain(clone);
  expect(digestContexts(clone)).toEqual(before);
});

test("a Dockerfile can be a relative link to a file outside its image", () => {
  prepare("outside", "022");
  const clone = join(folder, "outside");
  writeFileSync(join(clone, "mine"), "FROM mine");
  rmSync(join(clone, "images/webapp/Dockerfile"));
  symlinkSync("../../mine", join(clone, "images/webapp/Dockerfile"));
  prepareAgain(clone);
  expect(readFileSync(join(clone, "images/dist/webapp/Dockerfile"), "utf8")).toBe("FROM mine");
});

/** Bundles a program without writing it. */
const bundle = (absWorkingDir: string, entryPoint: string) =>
  buildSync({
    ...BUNDLING,
    absWorkingDir,
    entryPoints: [entryPoint],
    outdir: "out",
    write: false,
    metafile: true,
  });

test.each(["images/ha/src/main.ts", "images/webapp/src/server.ts"])(
  "the bundle of %s stays the same if its sources are renamed and moved into an installed package",
  (entryPoint) => {
    const { metafile, outputFiles } = bundle(original, entryPoint);
    const inputs = Object.entries(metafile.inputs);
    const sources = inputs.filter(([path]) => !path.startsWith("node_modules/"));
    const modules = join(folder, basename(entryPoint), "node_modules");
    const moved = new Map(sources.map(([path], i) => [path, `${99 - i}/${i % 3}/z${99 - i}.ts`]));
    for (const [path, { imports }] of sources) {
      const target = join(modules, "lab", moved.get(path)!);
      let text = readFileSync(join(original, path), "utf8");
      for (const { path: imported, original: name } of imports) {
        const place = moved.get(imported);
        if (place === undefined) continue;
        const from = relative(dirname(target), join(modules, "lab", place)).replace(/\.ts$/, "");
        text = text.replace(
          `from "${name}"`,
          `from "${from.startsWith(".") ? from : `./${from}`}"`,
        );
      }
      mkdirSync(dirname(target), { recursive: true });
      writeFileSync(target, text);
    }
    for (const name of readdirSync(join(original, "node_modules"))) {
      symlinkSync(join(original, "node_modules", name), join(modules, name));
    }
    const again = bundle(join(modules, "lab"), moved.get(entryPoint)!);
    expect(again.outputFiles[0].text === outputFiles[0].text).toBe(true);
  },
);
