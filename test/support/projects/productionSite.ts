/** A small project whose default files are for development, and which has other files for production. */
import { writeFileSync, appendFileSync } from "node:fs";
import { stringify } from "yaml";
import { engine } from "../lab/checkout";
import { ManualReader } from "../manual/manualReader";
import { buildServiceCommand } from "../servers/perl";

export const INIT = "npx scaling-lab init --yes";
export const START = "npx scaling-lab start";
export const PRODUCTION = "-f compose.yaml -f compose.prod.yaml";
export const PASSWORD = "production-password";

export const IDLE = { image: "debian:trixie-slim", command: "sleep infinity", init: true };

export class ProductionSite extends ManualReader {
  /** Writes the project's files, and removes any earlier ones and those of `init`. */
  async writeProject(): Promise<void> {
    await this.run(
      "rm -rf .env* *.yaml deploy Dockerfile infra/Pulumi* infra/*.cjs infra/.scaling-lab infra/.pulumi-state",
    );
    const web = {
      ...IDLE,
      command: buildServiceCommand("http.pl", "--append=/data/rows", "{MODE} {TITLE} "),
      ports: [`127.0.0.1:${this.ports.httpPort}:8000`],
      environment: { TITLE: "${TITLE:-untitled}" },
      volumes: ["data:/data:ro"],
    };
    const environment = { PASSWORD: "${PASSWORD:-development}" };
    const db = { ...IDLE, environment, volumes: ["data:/data", "/anonymous"] };
    const jobs = { ...IDLE, profiles: ["jobs"] };
    const production = {
      web: { environment: { MODE: "production" }, volumes: ["live:/data:ro"] },
      db: { restart: "always", env_file: ".env.prod", volumes: ["live:/data"] },
    };
    this.write({
      "compose.yaml": stringify({ services: { web, db, jobs }, volumes: { data: {} } }),
      "compose.override.yaml": "services: { web: { environment: { MODE: development } } }\n",
      "compose.prod.yaml": stringify({ services: production, volumes: { live: {} } }),
      ".env.prod": `TITLE=notes\nPASSWORD=${PASSWORD}`,
    });
  }

  /** Creates the files, adds the lines and runs the commands that a refusal prints. */
  async followRemedy(refusal: string): Promise<void> {
    const steps =
      /^( *)(?:To deploy it as it runs,|Then) (create|set this in|run) ?(.*):\n((?:\1 {2}.*\n)+)/gm;
    const matches = [...refusal.matchAll(steps)];
    expect(matches).not.toEqual([]);
    for (const [, indent, verb, path, block] of matches) {
      const text = block.replace(new RegExp(`^${indent} {2}`, "gm"), "");
      if (verb === "create") writeFileSync(path, text, { flag: "wx" });
      else if (verb === "run") await this.type(text);
      else appendFileSync(path, text);
    }
  }

  /** Changes if a container is created, replaced, stopped or restarted. */
  async listContainerStates() {
    const listed = await engine.listContainers({
      all: true,
      filters: { name: [`^/${this.name}-`] },
    });
    const inspected = await Promise.all(listed.map(({ Id }) => engine.getContainer(Id).inspect()));
    return inspected.map(({ Id, State }) => `${Id} ${State.Status} ${State.StartedAt}`).sort();
  }
}
