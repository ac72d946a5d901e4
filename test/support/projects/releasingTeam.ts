/** A team that releases the project of fullStack.ts: each change arrives by `git merge`, while visitors place orders. */
import { join } from "node:path";
import { FullStack } from "./fullStack";
import { runSenders } from "../traffic/load";
import { eventually } from "../lab/observe";

export const UP = "npx pulumi up --yes --skip-preview";
export const ROLLBACK = "npx scaling-lab rollback --yes";

/** A stop-first update holds a request for 30 s. */
const REQUEST_TIMEOUT_MS = 40_000;

interface Losses {
  sent: number;
  requests: number;
  /** Orders that the site has stored, and that no worker has completed. */
  jobs: number;
}

export class ReleasingTeam extends FullStack {
  /** Deploys the project as it is. */
  async deploy(): Promise<void> {
    await this.install();
    await this.init();
    await this.commit();
    await this.type("npx scaling-lab start");
    await this.order();
    await this.order();
  }

  /** Git replaces each changed file, which an edit in place would not. */
  async merge(change: () => unknown): Promise<void> {
    await this.run("git add --all; git commit -qm Settings --allow-empty");
    await this.run("git worktree add -q --detach ../branch");
    const { folder } = this;
    try {
      Object.assign(this, { folder: join(this.home, "branch") });
      await change();
      const commit = await this.commit();
      await this.run(`git -C '${folder}' merge -q ${commit}`);
    } finally {
      Object.assign(this, { folder });
      await this.run("git worktree remove --force ../branch");
    }
  }

  revert = () => this.run("git revert --no-edit HEAD");

  /** Each version sends a task with a new name, which the workers of earlier versions discard. */
  addVersion(version: string): void {
    this.setVersion(version);
    this.edit("shop/tasks.py", /$/, `@app.task\ndef finish_${version}(pk):\n    finish(pk)\n`);
    this.edit("shop/urls.py", /import finish.*/, `import finish_${version} as finish`);
  }

  /** The new nodes exit at their start. */
  breakWebService(): void {
    this.edit("shop/wsgi.py", /$/, 'raise Exception("broken")\n');
  }

  /** Adds a constraint that the existing orders violate. */
  breakMigration(): void {
    this.write({ "shop/migrations/0003_unique.py": this.read("0003_unique.py") });
  }

  /** The version that takes an order, and the version and the variable `GREETING` of the worker that completes it. */
  async readVersions(): Promise<{ web: string; worker: string }> {
    const web = (await this.get("/order")).body.trim();
    let worker = "None";
    await eventually(async () => {
      [, worker] = /worker=(\w+)/.exec(await this.readPage())!;
      expect(worker).not.toBe("None");
    });
    return { web, worker };
  }

  /** Places orders during the work. Each needs the web service, the database, Redis and the worker. */
  async underLoad<T>(work: () => Promise<T>): Promise<{ result: T; lost: Losses }> {
    const countOpen = async () => Number(/open=(\d+)/.exec(await this.readPage())![1]);
    const openBefore = await countOpen();
    const lost = { sent: 0, requests: 0, jobs: 0 };
    const send = async (signal: AbortSignal) => {
      lost.sent++;
      const status = await fetch(`http://127.0.0.1:${this.ports.httpPort}/order`, { signal })
        .then((response) => response.text().then(() => response.status))
        .catch(() => "no response");
      if (status !== 200) lost.requests++;
    };
    const { result } = await runSenders([{ perSecond: 3, send }], work, {
      timeoutMs: REQUEST_TIMEOUT_MS,
    });
    // The queue is in order, so the worker has seen all orders once it has completed another one.
    await this.readVersions();
    lost.jobs = (await countOpen()) - openBefore;
    return { result, lost };
  }
}
