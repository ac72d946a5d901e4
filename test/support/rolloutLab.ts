/** The lab, with the pages and faults of rolloutApp added to its application, so that both can run the same tests. */
import type { LabCheckout } from "./checkout";
import type { LoadOptions } from "./load";
import { RolloutSite, type Disturbance, type Fault } from "./rolloutSite";
import { writeStackConfig } from "../../tools/stack/stackConfig";

const SERVER = "images/webapp/src/server.ts";

const ADDITIONS = `
  const { FAULT, VERSION } = process.env;
  if (FAULT === "crashes" || require("node:fs").existsSync("/tmp/crash")) process.exit(1);
  // Only a drain can save the open requests of an application that exits at once.
  process.on("SIGTERM", () => process.exit());
  app.get("/checkout", (_request, reply) => reply.code(FAULT === "fails" ? 500 : 200).send(VERSION));
  app.post<{ Querystring: { seconds: number } }>("/slow", async ({ query }) => {
    await new Promise((resolve) => setTimeout(resolve, 1000 * query.seconds));
    return VERSION;
  });
`;

export class RolloutLab extends RolloutSite {
  /** Deploys nothing. */
  static override async create(lab: LabCheckout): Promise<RolloutLab> {
    lab.edit(SERVER, /(?<=const app = .*\n)/, ADDITIONS);
    const site = new RolloutLab(lab);
    site.change();
    return site;
  }

  override change(fault?: Fault): void {
    this.version = `v${++this.versionCount}`;
    const appEnv = JSON.stringify({ VERSION: this.version, FAULT: fault ?? "" });
    writeStackConfig(this.lab.stack, "appEnv", appEnv, this.lab.folder);
  }

  override updateUnderLoad(disturbance?: Disturbance, options?: LoadOptions) {
    return super.updateUnderLoad(disturbance, { expectedStatuses: undefined, ...options });
  }

  override remove(): Promise<void> {
    return this.lab.remove();
  }
}
