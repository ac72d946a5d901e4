/**
 * Shows what the setup is doing. A terminal gets one line for each running step, redrawn every second. Any other output
 * gets one line every half minute.
 */
import { AsyncLocalStorage } from "node:async_hooks";

interface RunningStep {
  name: string;
  text: string;
  started: number;
}

export class SetupProgress {
  private readonly current = new AsyncLocalStorage<RunningStep>();
  private readonly running = new Set<RunningStep>();
  /** Number of lines in the terminal that the next redraw replaces. */
  private drawn = 0;
  private timer?: NodeJS.Timeout;

  constructor(
    private readonly output: Pick<
      NodeJS.WriteStream,
      "write" | "isTTY" | "columns"
    > = process.stdout,
  ) {}

  /** Runs `work`, and meanwhile shows `name: text` as a running step. */
  async during<T>(name: string, text: string, work: () => Promise<T>): Promise<T> {
    const step = { name, text, started: Date.now() };
    this.running.add(step);
    if (this.output.isTTY) this.draw();
    else this.print(`→ ${name}: ${text}`);
    this.timer ??= setInterval(() => this.refresh(), this.output.isTTY ? 1000 : 30_000);
    try {
      return await this.current.run(step, work);
    } finally {
      this.running.delete(step);
      if (this.running.size === 0) {
        clearInterval(this.timer);
        this.timer = undefined;
      }
      this.draw();
    }
  }

  /** Shows a line that a program of the calling step has printed. */
  show(line: string): void {
    const step = this.current.getStore();
    if (step) step.text = line.replace(/[^ -~]/g, "").slice(0, 100);
  }

  /** Prints a permanent line above the running steps. */
  print(line: string): void {
    this.draw(`${line}\n`);
  }

  /** Hides the running steps while `work` uses the terminal, for example to prompt for a password. */
  pause(work: () => void): void {
    this.draw("", []);
    work();
    this.draw();
  }

  private refresh(): void {
    if (this.output.isTTY) this.draw();
    else this.print(`  ${this.formatLines().join("; ")}`);
  }

  private formatLines(): string[] {
    const seconds = ({ started }: RunningStep) => Math.round((Date.now() - started) / 1000);
    // The text comes last, because a terminal cuts off the end of a long line.
    return [...this.running].map((step) => `${step.name} (${seconds(step)} s): ${step.text}`);
  }

  /** Replaces the lines of the running steps with `text` and the given lines. */
  private draw(text = "", lines = this.formatLines()): void {
    if (!this.output.isTTY) {
      this.output.write(text);
      return;
    }
    const width = (this.output.columns || 80) - 1;
    const erase = this.drawn ? `\x1b[${this.drawn}A\x1b[J` : "";
    this.drawn = lines.length;
    this.output.write(
      erase + text + lines.map((line) => `→ ${line}`.slice(0, width) + "\n").join(""),
    );
  }
}

export const progress = new SetupProgress();
