/** Other people's Docker objects, with names that resemble those of a shop's site. No step may change them. */
import { deepStrictEqual } from "node:assert";
import { execFileSync, spawnSync } from "node:child_process";
import { COMPOSE_LABEL } from "../../../hosting/compose/nodeModel";
import { ignoreNotFound } from "../../../lib/engine/connect";
import { BASE_IMAGE } from "../../../lib/engine/image";
import { engine } from "../lab/checkout";
import type { Shop } from "./shop";

/** A volume that was removed and created again does not have this label. */
const OWNER = "--label=owner=somebody";

const docker = (...args: string[]) => execFileSync("docker", args, { stdio: "pipe" });

export class Bystanders {
  /** The options of `docker volume create`, by the volume's name. */
  private readonly volumes: Record<string, string[]>;
  private readonly container: string;
  private readonly network: string;
  private readonly image: string;
  private initialState?: object;

  constructor({ externalVolumes, name }: Shop, namePrefix: string) {
    const labelOf = (project: string) => [`--label=${COMPOSE_LABEL}=${project}`];
    this.volumes = {
      [externalVolumes.media]: [],
      // The project has created this volume, and declared it as external later.
      [externalVolumes.archive]: labelOf(name),
      [`${name}_${namePrefix}s9-data`]: [],
      [`${name}2_uploads`]: labelOf(`${name}2`),
    };
    this.container = `${namePrefix}s9`;
    this.network = `${name}_default2`;
    this.image = `${name}-web2`;
  }

  async create(): Promise<void> {
    this.remove();
    for (const [name, options] of Object.entries(this.volumes)) {
      docker("volume", "create", OWNER, ...options, name);
    }
    docker("network", "create", this.network);
    const options = ["--detach", "--network=none", "--volume=/data", `--name=${this.container}`];
    docker("run", ...options, BASE_IMAGE, "sleep", "infinity");
    docker("tag", BASE_IMAGE, this.image);
    this.initialState = await this.inspect();
  }

  async expectUnchanged(): Promise<void> {
    deepStrictEqual(await this.inspect(), this.initialState, "a bystander has changed");
  }

  remove(): void {
    spawnSync("docker", ["rm", "--force", "--volumes", this.container]);
    spawnSync("docker", ["network", "rm", this.network]);
    spawnSync("docker", ["rmi", this.image]);
    spawnSync("docker", ["volume", "rm", ...Object.keys(this.volumes)]);
  }

  private async inspect(): Promise<object> {
    const container = await engine.getContainer(this.container).inspect().catch(ignoreNotFound);
    const volumes = Object.keys(this.volumes).map(async (name) => {
      return [
        name,
        (await engine.getVolume(name).inspect().catch(ignoreNotFound))?.Labels,
      ] as const;
    });
    return {
      container: [container?.Id, container?.State.Status, container?.State.StartedAt],
      network: (await engine.getNetwork(this.network).inspect().catch(ignoreNotFound))?.Id,
      image: (await engine.getImage(this.image).inspect().catch(ignoreNotFound))?.Id,
      ...Object.fromEntries(await Promise.all(volumes)),
    };
  }
}
