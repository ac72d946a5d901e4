/** A fake Docker API, for situations that a real engine cannot produce on demand. */
import { createServer, type Server } from "node:http";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";

export class FakeEngine {
  /** The calls, such as `GET /v1.41/info`. */
  readonly calls: string[] = [];
  connections = 0;
  readonly folder = mkdtempSync(join(tmpdir(), "fake-engine-"));
  readonly socket = join(this.folder, "docker.sock");
  readonly address = `unix://${this.socket}`;

  private constructor(private readonly server: Server) {}

  /** @param responses status and body by path suffix; every other request gets `{}` */
  static async start(api: string, responses: Record<string, [status: number, body?: object]> = {}) {
    const engine: FakeEngine = new FakeEngine(
      createServer(({ method, url = "" }, response) => {
        engine.calls.push(`${method} ${url}`);
        const key = Object.keys(responses).find((suffix) => url.endsWith(suffix));
        const [status, body = {}] = key ? responses[key] : [200];
        response.writeHead(status, { "api-version": api }).end(JSON.stringify(body));
      }).on("connection", () => engine.connections++),
    );
    // Node would close an idle connection after 5 s, and announce that to the client.
    engine.server.keepAliveTimeout = 0;
    await new Promise<void>((resolve) => engine.server.listen(engine.socket, resolve));
    return engine;
  }

  closeConnections(): void {
    this.server.closeAllConnections();
  }

  stop(): void {
    this.server.close();
    this.closeConnections();
    rmSync(this.folder, { recursive: true });
  }
}
