/** An application without Serf for a Swarm. It responds with the names of its node and its version. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { SwarmMachine } from "../../../workshop/machines/project";
import { portOf } from "../engine/machines";
import { get } from "../lab/observe";
import { readScript } from "../servers/perl";

export const HEALTHCHECK = `HEALTHCHECK --interval=2s --start-period=30s CMD ["bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/8000; printf 'GET / HTTP/1.0\\\\r\\\\n\\\\r\\\\n' >&3; grep -q ' 200 ' <&3"]`;

export class SwarmApp {
  readonly folder = mkdtempSync(join(tmpdir(), "swarm-app-"));
  readonly config = { app: this.folder, appPort: 8000 };

  /**
   * @param boot shell commands that run before the server starts
   * @param instruction the last line of the Dockerfile
   */
  writeVersion(version: string, boot = "", instruction = ""): void {
    const files = {
      Dockerfile: `FROM debian:trixie-slim\nCOPY http.pl start /\nCMD ["sh", "/start"]\n${instruction}`,
      "http.pl": readScript("http.pl"),
      start: `${boot}\nexec perl /http.pl '{"tag":"{HOSTNAME}","version":"${version}"}'`,
    };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(this.folder, name), text);
  }

  remove(): void {
    rmSync(this.folder, { recursive: true });
  }
}

/** Expects that every machine serves this version from each of these nodes. */
export async function expectServed(machines: SwarmMachine[], version: string, nodes: string[]) {
  for (const { url } of machines) {
    const bodies = new Set<string>();
    for (let i = 0; i < 6; i++) bodies.add((await get(portOf(url))).body);
    expect([...bodies].sort()).toEqual(nodes.map((tag) => JSON.stringify({ tag, version })));
  }
}
