/** The project in realApps/fullStack: Django with uploads, a Celery worker, a migration job, PostgreSQL and Redis. */
import { join } from "node:path";
import { findFreePortRange } from "../../../lib/checks/freePorts";
import { spawnAsync } from "../../../lib/engine/spawnAsync";
import { commandsIn } from "../manual/commandsIn";
import { ManualReader } from "../manual/manualReader";
import { eventually } from "../lab/observe";
import { acquireLock } from "../jest/oneAtATime";
import { removeByPrefix } from "./realSite";
import { startServer } from "../engine/remoteServer";

export class FullStack extends ManualReader {
  private removeServer?: () => void;

  /** @param variables further lines of `.env`, such as `DB_NAME` and `DB_USER` */
  async createProject(variables = ""): Promise<void> {
    await buildDataStores();
    await this.create("fullStack", `DB_PASSWORD=example-only\nGREETING=hello\n${variables}`);
  }

  /** Changes the code, without deploying it. */
  setVersion(version: string): void {
    this.write({ "shop/__init__.py": `VERSION = "${version}"\n` });
  }

  /** Places an order, and waits until the worker has completed it. */
  async order(): Promise<void> {
    expect((await this.get("/order")).status).toBe(200);
    await eventually(async () => expect(await this.readPage()).toContain(" open=0 "));
  }

  async upload(body: Buffer<ArrayBuffer>): Promise<void> {
    const response = await fetch(`http://127.0.0.1:${this.ports.httpPort}/upload`, {
      method: "POST",
      body,
    });
    expect(await response.text()).toBe("saved\n");
  }

  /** Installs scaling-lab, pushes the project, and starts the server of docs/server.md. */
  async prepareDeployment(): Promise<void> {
    this.placeholders.PROJECT_URL = join(this.home, "origin");
    this.env.PATH = `${join(this.home, "bin")}:${process.env.PATH}`;
    await this.startServer();
    await this.type(commandsIn("docs/your-app.md", "Start")[0]);
    await this.init();
    await this.commit();
    await this.type(
      "git init --bare -b main PROJECT_URL; git remote add origin PROJECT_URL; git push -u origin main",
    );
  }

  /** Deletes the server's files and all that the site has on the engine, and starts an empty server. */
  async replaceServer(): Promise<void> {
    this.removeServer!();
    await removeByPrefix(this.name);
    await this.run("rm -r ../server ../keys");
    await this.startServer();
  }

  onServer = (command: string): Promise<string> =>
    this.type(`ssh me@server 'cd shop/infra && ${command}'`);

  override async removeSite(): Promise<void> {
    this.removeServer?.();
    await super.removeSite();
  }

  private async startServer(): Promise<void> {
    this.removeServer = startServer(
      this.name,
      this.home,
      await findFreePortRange(`${this.name}-ssh`, 1),
    );
    await eventually(() => this.type("ssh me@server true"));
  }
}

/** The images stay on the engine, as pulled ones would. A parallel build, or an attestation, would change their id. */
export async function buildDataStores(): Promise<void> {
  const release = await acquireLock("data stores");
  const tags = ["--tag=e2e-fixture/postgres", "--tag=e2e-fixture/redis"];
  const env = { ...process.env, BUILDX_NO_DEFAULT_ATTESTATIONS: "1" };
  await spawnAsync(["docker", "build", ...tags, join(__dirname, "../realApps/dataStores")], {
    env,
  }).finally(release);
}
