import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { Interruption, spawnAsync } from "../../../../lib/engine/spawnAsync";
import { poll } from "../../../../lib/engine/poll";

const node = (script: string) => [process.execPath, "--eval", script];

test("returns the standard output; if the program fails, the error has the complete output", async () => {
  const script = 'console.log("out"); console.error("err");';
  expect(await spawnAsync(node(script))).toBe("out\n");
  const failing = spawnAsync(node(`${script} process.exitCode = 3`));
  await expect(failing).rejects.toThrow(/^(out\nerr|err\nout)$/);
  await expect(spawnAsync(["false"])).rejects.toThrow("false exited with 1");
});

test("the program reads its input, or exits without reading it", async () => {
  expect(await spawnAsync(["cat"], { input: "a\n" })).toBe("a\n");
  expect(await spawnAsync(["true"], { input: "a".repeat(2 ** 20) })).toBe("");
});

test("decodes a character that arrives in two chunks", async () => {
  const script = `
    process.stdout.write(Buffer.from([0xe2, 0x9c]));
    setTimeout(() => process.stdout.write(Buffer.from([0x93])), 200);`;
  expect(await spawnAsync(node(script))).toBe("✓");
});

describe("an interruption", () => {
  const folder = mkdtempSync(join(tmpdir(), "spawn-"));
  const file = join(folder, "status");
  const script = `
    const { writeFileSync } = require("node:fs");
    const stop = () => { writeFileSync(${JSON.stringify(file)}, "cleaned up"); process.exit(); };
    process.on("SIGINT", () => setTimeout(stop, 50));
    setInterval(() => {}, 1000);
    writeFileSync(${JSON.stringify(file)}, "ready");`;
  const ready = () =>
    poll(async () => existsSync(file), Boolean, { everyMs: 10, withinMs: 10_000 });
  beforeEach(() => rmSync(file, { force: true }));
  afterAll(() => rmSync(folder, { recursive: true }));

  test("by the caller's abort signal waits for the program to exit, and throws the reason", async () => {
    const interruption = new AbortController();
    const { signal } = interruption;
    const reason = new Error("told to stop");
    const running = spawnAsync(node(script), { signal });
    await ready();
    interruption.abort(reason);
    await expect(running).rejects.toBe(reason);
    expect(readFileSync(file, "utf8")).toBe("cleaned up");
    await expect(spawnAsync(["true"], { signal })).rejects.toBe(reason);
  });

  test.each(["SIGINT", "SIGTERM", "SIGHUP"] as const)(
    "by %s waits for the program to exit, and is an error even if it exits with 0",
    async (name) => {
      const running = spawnAsync(node(script));
      await ready();
      process.emit(name);
      await expect(running).rejects.toThrow(Interruption);
      expect(readFileSync(file, "utf8")).toBe("cleaned up");
      expect(process.listenerCount(name)).toBe(0);
    },
    20_000,
  );
});
