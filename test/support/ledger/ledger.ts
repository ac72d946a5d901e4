/** An application that stores rows in SQLite, and a client that remembers which of its rows were acknowledged. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { request, type IncomingMessage } from "node:http";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { stringify } from "yaml";
import { eventually, get } from "../lab/observe";

interface Page {
  node: string;
  version: string;
  rows: string[];
  /** Whether a copy has ever started while another one had the data open. */
  hasOverlapped: boolean;
}

export interface ImageOptions {
  /** The `VOLUME` of the image; none if empty. */
  volume?: string;
  /** Whether the image builds on the lab's base image. */
  isOnBase?: boolean;
}

const WRITE_EVERY_MS = 50;

export class Ledger {
  readonly folder: string;
  /** The rows for which the client has received a 200. */
  readonly acknowledged: string[] = [];
  /** The longest time without an acknowledgement during the last {@link whileWriting}. */
  pauseSeconds = 0;
  private sent = 0;

  constructor(
    readonly name: string,
    private readonly port: number,
  ) {
    this.folder = join(mkdtempSync(join(tmpdir(), "ledger-")), name);
    mkdirSync(this.folder);
    cpSync(join(__dirname, "app.py"), join(this.folder, "app.py"));
    this.setVersion("1");
  }

  get composeFile(): string {
    return join(this.folder, "compose.yaml");
  }

  /** @param version `broken` exits on startup */
  setVersion(version: string): void {
    writeFileSync(join(this.folder, "version"), version);
  }

  writeDockerfile({ isOnBase, volume = "/data" }: ImageOptions = {}): void {
    const script = (name: string, command: string) =>
      `RUN install -D /dev/null /etc/s6/app/${name} && printf '#!/bin/sh\\nexec ${command}\\n' >/etc/s6/app/${name}`;
    const lines = [
      ...(isOnBase ? ["ARG BASE", "FROM ${BASE}"] : ["FROM debian:trixie-slim"]),
      "RUN apt-get update && apt-get install -y --no-install-recommends python3",
      ...(isOnBase
        ? [script("run", "python3 /app.py"), script("log/run", "cat")]
        : ['CMD ["python3", "/app.py"]']),
      ...(volume ? [`VOLUME ${volume}`] : []),
      "COPY app.py version /",
    ];
    writeFileSync(join(this.folder, "Dockerfile"), lines.join("\n"));
  }

  /** @param web further keys of the service */
  writeComposeFile(web: object = {}, volumes: object = {}): void {
    const service = { build: ".", ports: [`127.0.0.1:${this.port}:8000`], ...web };
    writeFileSync(this.composeFile, stringify({ services: { web: service }, volumes }));
  }

  /** Runs a shell command in the application's folder. @returns its output */
  async run(command: string): Promise<string> {
    return (await promisify(execFile)("sh", ["-c", command], { cwd: this.folder })).stdout;
  }

  /** Waits until the site responds. @param node the one whose page to read, if there are several */
  read(node?: string): Promise<Page> {
    return eventually(async () => {
      const page = JSON.parse((await get(this.port)).body) as Page;
      if (node) expect(page.node).toBe(node);
      return page;
    });
  }

  /** Writes rows from before `work` begins until the site acknowledges one after it. */
  async whileWriting<T>(work: () => Promise<T>): Promise<T> {
    const writeOne = () => eventually(async () => expect(await this.write()).toBe(true));
    await writeOne();
    let isWorking = true;
    let lastAt = Date.now();
    this.pauseSeconds = 0;
    const notePause = () => {
      this.pauseSeconds = Math.max(this.pauseSeconds, (Date.now() - lastAt) / 1000);
      lastAt = Date.now();
    };
    const writing = (async () => {
      while (isWorking) {
        if (await this.write()) notePause();
        await delay(WRITE_EVERY_MS);
      }
    })();
    const result = await work().finally(() => {
      isWorking = false;
      return writing;
    });
    await writeOne();
    notePause();
    return result;
  }

  /** Writes some rows, which several nodes share between them. */
  fill = () => this.whileWriting(() => delay(1000));

  /** @param nodes whose rows count together, if each has its own database */
  async expectAllRows(nodes?: string[]): Promise<void> {
    const pages: Page[] = [];
    for (const node of nodes ?? [undefined]) pages.push(await this.read(node));
    const stored = new Set(pages.flatMap(({ rows }) => rows));
    const lost = this.acknowledged.filter((row) => !stored.has(row)).length;
    const counts = `${lost} of ${this.acknowledged.length} rows lost, longest pause ${this.pauseSeconds.toFixed(1)} s`;
    console.log(`${expect.getState().currentTestName}: ${counts}`);
    const hasOverlapped = pages.some((page) => page.hasOverlapped);
    expect({ lost, hasOverlapped }).toEqual({ lost: 0, hasOverlapped: false });
  }

  remove(): void {
    rmSync(dirname(this.folder), { recursive: true });
  }

  /** @returns whether the row was acknowledged */
  private async write(): Promise<boolean> {
    const row = `row-${this.sent++}`;
    // A site that is down refuses the connection or cuts it.
    const status = await post(this.port, `/${row}`).catch(() => undefined);
    if (status === 200) this.acknowledged.push(row);
    return status === 200;
  }
}

/** Sends one POST on a new connection. @returns its status */
async function post(port: number, path: string): Promise<number | undefined> {
  const signal = AbortSignal.timeout(40_000);
  const sent = request({ host: "127.0.0.1", port, path, method: "POST", agent: false, signal });
  // An error after the response has no other listener.
  sent.on("error", () => undefined).end();
  const [response] = (await once(sent, "response")) as [IncomingMessage];
  return response.resume().statusCode;
}
