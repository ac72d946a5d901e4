import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";
import { Computer, type Hardware } from "../../../support/mocks/computer";

let computer: Computer;
beforeEach(() => (computer = new Computer()));
afterEach(() => computer.remove());

const USER = ".docker/cli-plugins";
const install = (folder: string, plugin: string, version: string) =>
  computer.install(`${folder}/docker-${plugin}`, `echo "${version}"`);
const listCopies = () => {
  const folder = join(computer.home, USER);
  return existsSync(folder) ? readdirSync(folder) : [];
};

/**
 * Runs the step with a fake Docker CLI that prefers the user's plugins to the ones in `system`. Its engine is amd64.
 *
 * @param debian the script that replaces the binaries in Debian's packages
 */
function setUp(hardware: Hardware = {}, debian = "echo 2.26.1-4"): Promise<string> {
  const listed = {
    Path: join(computer.home, USER, "docker-compose"),
    ShadowedPaths: [join(computer.home, "system/docker-compose")],
  };
  computer.install("debian", debian);
  computer.install(
    "bin/docker",
    `case $1 in
  buildx | compose)
    for folder in ${USER} system; do [ ! -e "$HOME/$folder/docker-$1" ] || exec "$HOME/$folder/docker-$1"; done
    exit 1;;
  info) echo '${JSON.stringify([listed])}';;
  image) echo amd64;;
  cp) cp "$HOME/debian" "$3";;
esac`,
  );
  const step = 'require("./tools/setup/cliPlugins").cliPlugins';
  return computer.run(`await require("./tools/setup/step").completeSetupStep(${step})`, hardware);
}

test.each([
  ["2.26.1-4", "0.13.1+ds1", "buildx 0.13.1, compose 2.26.1"],
  ["dev", "v0.0.0+unknown", "buildx of unknown version, compose of unknown version"],
])("Docker Compose %s and buildx %s stay", async (compose, buildx, found) => {
  install("system", "compose", `Docker Compose version ${compose}`);
  install("system", "buildx", `github.com/docker/buildx ${buildx}`);
  expect(await setUp()).toBe(`✓ Docker plugins: ${found}\n`);
  expect(listCopies()).toEqual([]);
});

test.each([
  ["v2.20.3", ["docker-buildx", "docker-compose"]],
  ["v2.33.0", ["docker-buildx"]],
  // The following versions refuse to build with Debian's buildx.
  ["v2.40.3", []],
  ["v5.5.1", []],
  ["dev", []],
])("with Docker Compose %s and without buildx, the setup copies %j", async (compose, copies) => {
  install("system", "compose", compose);
  const expected = copies.length > 0 ? "✓ Docker plugins" : "install the newest versions";
  expect(await setUp()).toContain(expected);
  expect(listCopies()).toEqual(copies);
});

test.each<[string, Hardware, string]>([
  ["a Mac", { platform: "darwin" }, "brew install docker-buildx docker-compose"],
  ["another CPU architecture than the engine's", { arch: "arm64" }, "install the newest versions"],
])("%s gets no programs from Debian", async (_, hardware, help) => {
  const output = await setUp(hardware);
  expect(listCopies()).toEqual([]);
  expect(output).toContain(help);
});

test("a program that does not run on this computer is not kept", async () => {
  const output = await setUp({}, "echo GLIBC_2.34 not found >&2; exit 1");
  expect(listCopies()).toEqual([]);
  expect(output).toContain("GLIBC_2.34 not found");
});

test.each([
  ["2.26.1-4", "v5.5.1", true],
  ["2.26.1-4", "dev", true],
  ["v2.20.3", "v5.5.1", true],
  ["v5.5.1", "2.26.1-4", false],
])("the user's Compose %s shadows %s, which is newer: %s", async (user, system, isNewer) => {
  const copy = install(USER, "compose", user);
  install("system", "compose", system);
  install("system", "buildx", "v0.34.1");
  const output = await setUp();
  expect(output.includes(`to use it: rm ${copy}\n`)).toBe(isNewer);
  expect(output).not.toContain("Debian");
});
