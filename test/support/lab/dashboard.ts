/** Watches a site as its owner does: with the dashboard in a browser, and with `status` in another terminal. */
import { execFile, spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as delay } from "node:timers/promises";
import type { Browser, Page } from "playwright-core";
import { sendDuring } from "../../../tools/live/load";
import type { LiveSnapshot } from "../../../tools/live/recorder";
import { completeSetupStep } from "../../../tools/setup/step";
import { browserStep, openBrowser } from "../../../workshop/browser";
import type { LabCheckout, Outcome } from "./checkout";
import { eventually } from "./observe";

export const DESKTOP = { width: 1280, height: 800 };
export const PHONE = { width: 360, height: 740 };

/** How to run `scaling-lab` for a site. */
export interface Terminal {
  script: string;
  stack: string;
  cwd: string;
  env: NodeJS.ProcessEnv;
}

export const terminalOf = (lab: LabCheckout): Terminal => ({
  script: "tools/pulumi/bin/scaling-lab",
  stack: lab.stack,
  cwd: lab.folder,
  env: lab.buildEnv(),
});

/** What the page has shown after one message. */
export interface Frame {
  snapshot: LiveSnapshot;
  /** The class that colours the header. */
  tone: string;
  headline: string;
  /** The title of the update. */
  title: string;
  text: string;
}

export interface Recording {
  frames: Frame[];
  /** The runs of `status`, one after the other. */
  statuses: Outcome[];
}

/** Runs in the page. Its listener comes after the page's own, which has drawn the message by then. */
const RECORD_FRAMES = `
  const addListener = EventSource.prototype.addEventListener;
  EventSource.prototype.addEventListener = function (type, listener) {
    addListener.call(this, type, listener);
    if (type !== "message") return;
    addListener.call(this, type, ({ data }) => {
      const read = (id) => document.getElementById(id).textContent;
      const { className: tone, innerText: text } = document.body;
      recordFrame({ snapshot: JSON.parse(data), tone, text, headline: read("headline"), title: read("update-title") });
    });
  };`;

/** Leaves out each item that repeats the one before it. */
export const listChanges = <T>(items: T[]) => items.filter((item, i) => item !== items[i - 1]);

export class Dashboard {
  live!: ChildProcess;
  url!: string;
  page!: Page;
  /** Everything that the page has shown. */
  readonly frames: Frame[] = [];

  private constructor(
    private readonly terminal: Terminal,
    readonly browser: Browser,
  ) {}

  static async open(terminal: Terminal): Promise<Dashboard> {
    await completeSetupStep(browserStep);
    const dashboard = new Dashboard(terminal, await openBrowser());
    await dashboard.startLive();
    dashboard.page = await dashboard.browser.newPage({ viewport: DESKTOP });
    await dashboard.page.exposeFunction("recordFrame", (frame: Frame) =>
      dashboard.frames.push(frame),
    );
    await dashboard.page.addInitScript(RECORD_FRAMES);
    await dashboard.page.goto(dashboard.url);
    await dashboard.awaitText("#headline", /serve/);
    return dashboard;
  }

  /** Starts `live`; after the first time on the same port. */
  async startLive(): Promise<void> {
    const { cwd, env, script, stack } = this.terminal;
    const port = this.url ? new URL(this.url).port : "0";
    const args = [script, "live", "--stack", stack, "--port", port];
    this.live = spawn(process.execPath, args, { cwd, env, stdio: ["ignore", "pipe", "inherit"] });
    const [line] = (await once(createInterface({ input: this.live.stdout! }), "line")) as [string];
    this.url = /http:\S+/.exec(line)![0];
  }

  async close(): Promise<void> {
    await this.browser.close();
    this.live.kill("SIGKILL");
  }

  get last(): Frame {
    return this.frames.at(-1)!;
  }

  /** Waits until the element with this selector shows a text. @returns its whole text */
  awaitText = (selector: string, text: string | RegExp): Promise<string> =>
    eventually(async () => {
      const shown = await this.page.locator(selector).innerText();
      expect(shown).toMatch(text);
      return shown;
    });

  status = (...options: string[]): Promise<Outcome> =>
    new Promise((resolve) => {
      const { cwd, env, script, stack } = this.terminal;
      const args = [script, "status", "--stack", stack, ...options];
      execFile(process.execPath, args, { cwd, env }, (error, stdout, stderr) =>
        resolve({ code: Number(error?.code ?? 0), output: stdout + stderr }),
      );
    });

  /** Records the page and `status` from the beginning of an update until the page has shown its end. */
  async record(update: () => Promise<unknown>): Promise<Recording> {
    const previous = this.last.snapshot.update?.startedAt;
    const isOfUpdate = ({ snapshot }: Frame) =>
      snapshot.update !== undefined && snapshot.update.startedAt !== previous;
    const first = this.frames.length;
    const statuses: Outcome[] = [];
    let isRecording = true;
    const repeat = async (work: () => Promise<unknown>) => {
      while (isRecording) await Promise.all([work(), delay(200)]);
    };
    const watchers = [
      repeat(async () => {
        if (isOfUpdate(this.last)) statuses.push(await this.status());
      }),
      repeat(() => this.takeScreenshots(this.last.title)),
    ];
    try {
      await update();
      await eventually(async () => {
        expect(isOfUpdate(this.last)).toBe(true);
        expect(this.last.snapshot.update!.state).not.toBe("running");
      });
    } finally {
      isRecording = false;
      await Promise.all(watchers);
    }
    statuses.push(await this.status());
    await this.takeScreenshots(this.last.title);
    const frames = this.frames.slice(first);
    return { frames: frames.slice(frames.findIndex(isOfUpdate)), statuses };
  }

  /** Like {@link record}, while visitors use the site. @param rate requests per second */
  async recordWithVisitors(
    url: string,
    rate: number,
    update: () => Promise<unknown>,
  ): Promise<Recording> {
    let recording!: Recording;
    await sendDuring(
      url,
      () => rate,
      async () => (recording = await this.record(update)),
    );
    return recording;
  }

  private lastScreenshot = "";

  /** If the variable `SCREENSHOTS` names a folder, saves the page there, to be looked at. */
  async takeScreenshots(name: string): Promise<void> {
    const folder = process.env.SCREENSHOTS;
    if (!folder || name === this.lastScreenshot) return;
    this.lastScreenshot = name;
    const file = `${Date.now()}-${name.replace(/\W+/g, "-")}.png`;
    await this.page.screenshot({ path: join(folder, file), fullPage: true });
  }
}

const ADVISES_UPDATE = /pulumi up\b|scaling-lab (start|rollback)/;

/** While an update runs, nothing advises a second one. */
export function expectNoSecondUpdate({ frames, statuses }: Recording): void {
  const running = frames.filter(({ snapshot }) => snapshot.update?.state === "running");
  const texts = [
    ...running.map(({ text }) => text),
    ...statuses
      .map(({ output }) => output)
      .filter((output) => / is (running|recovering)/.test(output)),
  ];
  expect(running).not.toEqual([]);
  expect(texts.filter((text) => ADVISES_UPDATE.test(text))).toEqual([]);
}

/** No frame and no run of `status` has shown a problem, and the update has succeeded. */
export function expectHealthyUpdate(recording: Recording): void {
  const { frames, statuses } = recording;
  const problems = frames.flatMap(({ snapshot, title }) =>
    snapshot.problems.map(({ text }) => `${title} ${text}`),
  );
  expect(listChanges(problems)).toEqual([]);
  expect(listChanges(frames.map(({ tone }) => tone))).toEqual(["busy", "good"]);
  expect(frames.at(-1)!.title).toMatch(/^The (update|restart) succeeded after \d+ s\.$/);
  // While the balancer is replaced, the site does not serve, and the exit code says so.
  const isFine = ({ code, output }: Outcome) =>
    !output.includes(" Run:") &&
    (code === 0 || (code === 1 && /The balancer (is|may be) starting/.test(output)));
  expect(statuses.filter((status) => !isFine(status))).toEqual([]);
  expect(statuses.at(-1)!.output).toContain("No problems.");
  expectNoSecondUpdate(recording);
}

/** The steps of an update in the order in which the page has shown them as the current one. */
export const listSteps = ({ frames }: Recording) =>
  listChanges(
    frames.flatMap(
      ({ snapshot }) =>
        snapshot.story?.steps.find(({ status }) => status === "current")?.label ?? [],
    ),
  );

/** The texts of the events since an update began, the oldest first. */
export function listEvents({ frames }: Recording): string[] {
  const texts = frames.at(-1)!.snapshot.events.map(({ text }) => text);
  return texts.slice(0, texts.indexOf("An update began.") + 1).toReversed();
}
