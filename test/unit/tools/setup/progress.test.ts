import { SetupProgress } from "../../../../tools/setup/progress";

beforeEach(() => jest.useFakeTimers());
afterEach(() => jest.useRealTimers());

/** A terminal or a file, with the lines that a person sees in it. */
class Screen {
  readonly lines = [""];
  constructor(
    readonly isTTY: boolean,
    readonly columns = 80,
  ) {}

  write(text: string): boolean {
    // The two sequences move the cursor up and clear everything below it.
    // eslint-disable-next-line no-control-regex
    for (const [part, up] of text.matchAll(/\x1b\[(\d+)A\x1b\[J|\n|[^\n\x1b]+/g)) {
      if (up) this.lines.splice(-1 - Number(up), Infinity, "");
      else if (part === "\n") this.lines.push("");
      else this.lines[this.lines.length - 1] += part;
    }
    return true;
  }
}

/** Runs two steps at the same time. The first finishes after 40 s, the second after 70 s. */
async function runTwo(screen: Screen, onSecond: (seconds: number) => void): Promise<void> {
  const progress = new SetupProgress(screen);
  const step = async (name: string, seconds: number) => {
    const work = async () => {
      progress.show(`${name} has begun`);
      await new Promise((resolve) => setTimeout(resolve, seconds * 1000));
    };
    await progress.during(name, "start", work);
    progress.print(`✓ ${name}`);
  };
  const both = Promise.all([step("Engine", 40), step("CLI", 70)]);
  for (let seconds = 1; seconds <= 70; seconds++) {
    await jest.advanceTimersByTimeAsync(1000);
    onSecond(seconds);
  }
  await both;
}

test("a terminal shows one line for each running step, and the lines of finished steps above", async () => {
  const screen = new Screen(true, 28);
  const seen: Record<number, string[]> = {};
  await runTwo(screen, (seconds) => {
    seen[seconds] = [...screen.lines];
  });
  expect(seen[9]).toEqual(["→ Engine (9 s): Engine has ", "→ CLI (9 s): CLI has begun", ""]);
  expect(seen[41]).toEqual(["✓ Engine", "→ CLI (41 s): CLI has begun", ""]);
  expect(screen.lines).toEqual(["✓ Engine", "✓ CLI", ""]);
});

test("a file gets one line every half minute", async () => {
  const screen = new Screen(false);
  await runTwo(screen, () => undefined);
  expect(screen.lines).toEqual([
    "→ Engine: start",
    "→ CLI: start",
    "  Engine (30 s): Engine has begun; CLI (30 s): CLI has begun",
    "✓ Engine",
    "  CLI (60 s): CLI has begun",
    "✓ CLI",
    "",
  ]);
});
