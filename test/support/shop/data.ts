/** Tracks the data of a shop's services. Each writes a random mark into an empty /data when it starts. */
import { deepStrictEqual, match } from "node:assert";
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { listProjectVolumes } from "../../../hosting/compose/anonymousVolumes";
import { BASE_IMAGE } from "../../../lib/engine/image";
import { engine } from "../lab/checkout";
import { eventually } from "../lab/observe";
import type { Shop } from "./shop";

const run = promisify(execFile);

export type ServiceWithData = "web" | "store";

export class ShopData {
  /** Whether `docker compose up` has given a service a new anonymous volume, because its container was gone. */
  hasDiverged = false;
  private readonly marks: Partial<Record<ServiceWithData, string>> = {};
  /** The volumes at /data of the containers that ran after the last successful update. */
  private volumes: string[] = [];

  constructor(private readonly shop: Shop) {}

  /** The services that have data. */
  get services(): ServiceWithData[] {
    const { hasImageVolume, traits } = this.shop;
    const services: ServiceWithData[] = [];
    if (hasImageVolume || traits.data) services.push("web");
    if (traits.store) services.push("store");
    return services;
  }

  /** Expects the mark that a service had before, if it had one. */
  expectMark(service: ServiceWithData, mark: string): void {
    if (!this.services.includes(service)) return;
    match(mark, /^\d+\.$/, `${service} has no data, or several containers have filled it: ${mark}`);
    this.marks[service] ??= mark;
    deepStrictEqual(mark, this.marks[service], `${service} does not have its earlier data`);
  }

  /** Expects that the container of a service in the user's project has its data. */
  async expectInOriginal(service: ServiceWithData): Promise<void> {
    const options = ["--rm", "--network=none", `--volumes-from=${this.shop.containerOf(service)}`];
    const read = async () => {
      const { stdout } = await run("docker", ["run", ...options, BASE_IMAGE, "cat", "/data/mark"]);
      match(stdout, /\.$/);
      return stdout;
    };
    // A new container needs a moment to write its mark.
    this.expectMark(service, await (this.marks[service] ? read() : eventually(read)));
  }

  /** Notes that Docker Compose is about to create a service's container, which gets a new anonymous volume. */
  noteNewContainer(service: ServiceWithData): void {
    const { hasImageVolume, traits } = this.shop;
    const isAnonymous = traits.data === "anonymous" || (service === "web" && hasImageVolume);
    if (!isAnonymous) return;
    this.hasDiverged ||= this.volumes.length > 0 || service in this.marks;
    // The nodes keep their volume.
    if (service === "store") delete this.marks.store;
  }

  /** Records the volumes at /data. @param ids the containers that serve */
  async noteVolumes(ids: string[]): Promise<void> {
    const containers = await Promise.all(ids.map((id) => engine.getContainer(id).inspect()));
    const mounts = containers.flatMap(({ Mounts }) => Mounts);
    this.volumes = mounts.flatMap((mount) =>
      mount.Destination === "/data" ? (mount.Name ?? []) : [],
    );
  }

  /** Expects that `clean --volumes` has removed the volumes. A bind-mounted folder stays. */
  async expectRemoved(): Promise<void> {
    const { Volumes } = await engine.listVolumes();
    const left = Volumes.map(({ Name }) => Name).filter((name) => this.volumes.includes(name));
    deepStrictEqual([...left, ...(await this.listOwned())], [], "clean has left volumes");
    this.volumes = [];
    this.hasDiverged = false;
    delete this.marks.store;
    if (this.shop.traits.data !== "folder") delete this.marks.web;
  }

  listOwned(): Promise<string[]> {
    return listProjectVolumes(this.shop.name, Object.values(this.shop.externalVolumes));
  }
}
