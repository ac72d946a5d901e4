import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { dockerEngine } from "../../../../tools/setup/dockerEngine";
import { progress } from "../../../../tools/setup/progress";
import {
  completeSetupStep,
  type SetupStep,
  type InstallMethod,
} from "../../../../tools/setup/step";

test("the setup does not replace a Docker engine that the user chose", async () => {
  process.env.DOCKER_HOST = `unix://${__dirname}/no-engine.sock`;
  await expect(completeSetupStep(dockerEngine)).rejects.toThrow(
    "no-engine.sock (DOCKER_HOST) does not respond",
  );
});

test("the official Pulumi CLI is downloaded, and if this fails, the error has the reason", () => {
  const folder = mkdtempSync(join(tmpdir(), "setup-"));
  const install = (curl: string) => {
    const script = { mode: 0o755 };
    writeFileSync(join(folder, "curl"), `#!/bin/sh\n${curl}\n`, script);
    writeFileSync(join(folder, "go"), "#!/bin/sh\nexit 1\n", script);
    const PATH = `${folder}:${process.env.PATH}`;
    const env = { ...process.env, PATH, PULUMI_HOME: folder, XDG_CACHE_HOME: folder };
    const args = ["--require", "./typescript.cjs", "tools/setup/pulumiCli.ts"];
    return spawnSync(process.execPath, args, { env, encoding: "utf8" });
  };
  expect(install("echo no network >&2; exit 7")).toMatchObject({
    status: 1,
    stderr: expect.stringMatching(/download .*\n +no network\n.*compile it/) as string,
  });
  const installer = 'mkdir -p "$5/bin"; cd "$5/bin"; touch pulumi pulumi-language-nodejs';
  expect(install(`echo '${installer}'`)).toMatchObject({ status: 0, stderr: "" });
  rmSync(folder, { recursive: true });
});

describe("a step", () => {
  /** A step that is complete once one of its installation methods has called `set`. */
  function makeStep(
    listMethods: (set: (value: string) => void) => InstallMethod[],
    version?: string,
  ) {
    const set = (value: string) => {
      version = value;
    };
    const step: SetupStep = {
      name: "Thing",
      check: () => Promise.resolve(version),
      methods: () => Promise.resolve(listMethods(set)),
      help: "get it yourself",
    };
    const printed: string[] = [];
    jest.spyOn(progress, "print").mockImplementation((line) => {
      printed.push(line);
    });
    return { printed, done: completeSetupStep(step) };
  }
  const method = (description: string, run: () => void): InstallMethod => ({
    description,
    run: () => Promise.resolve().then(run),
  });

  test("that is complete is skipped", async () => {
    const { printed, done } = makeStep(() => [method("never", () => undefined)], "1.0");
    await done;
    expect(printed).toEqual(["✓ Thing: 1.0"]);
  });

  test("tries its installation methods until the check succeeds", async () => {
    const { printed, done } = makeStep((set) => [
      method("download it", () => {
        throw new Error("no network");
      }),
      method("do nothing", () => undefined),
      method("build it", () => set("2.0")),
      method("never", () => set("3.0")),
    ]);
    await done;
    expect(printed.at(-1)).toBe("✓ Thing: 2.0 (0 s)");
  });

  test("names the reason of each failure and its help text if no method is left", async () => {
    await expect(makeStep(() => []).done).rejects.toThrow("Thing: get it yourself");
    const { done } = makeStep(() => [
      method("download it", () => {
        throw new Error("no network");
      }),
      method("do nothing", () => undefined),
    ]);
    await expect(done).rejects.toThrow(
      "Thing: this failed:\n" +
        "  download it: no network\n" +
        "  do nothing: the command succeeded, but the result is missing\n" +
        "  To continue, get it yourself",
    );
  });
});
