/** A typical small Compose project: a web service, a store with data, and a worker. */
import { execFileSync, spawnSync } from "node:child_process";
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { mapValues } from "../../../hosting/compose/model";
import { createTestCertificate } from "../data/certificate";
import type { Registry } from "../engine/registry";
import { readScript } from "../servers/perl";

/** The ways in which shops differ. A trait that is not set is off. */
export interface Traits {
  /** The number of nodes that the owner has set. */
  nodeCount?: number;
  /** Whether the web service's image is built from a Dockerfile, instead of prebuilt. */
  isBuilt?: true;
  /** Whether each version of the web service's image is pulled from a registry. */
  isPulled?: true;
  /** Whether the compose file has no `name`, so that the project is named after its folder. */
  lacksProjectName?: true;
  /**
   * Where the web service stores its data. With `anonymous`, the store has an anonymous volume too. `image` is
   * a `VOLUME` of the image.
   */
  data?: "volume" | "folder" | "anonymous" | "image";
  /** Whether the web service locks a file in its data, and exits if it cannot. */
  locks?: true;
  /** Whether each start of the web service and the store takes two seconds. */
  isSlow?: true;
  /** How the web service depends on the store: it waits until that has started or is healthy, or restarts with it. */
  store?: "started" | "healthy" | "restart";
  /** Whether the web service looks up the address of the store only when it starts, as nginx does. */
  keepsAddress?: true;
  /** Whether a worker starts after the web service, or independently of it. */
  worker?: "after" | "beside";
  /** Whether visitors open the site by HTTPS, with its host name. */
  isPublic?: true;
  /** Whether the compose file has an nginx: on the site's port, or on another port with a certificate. */
  proxy?: "http" | "https";
  /** Whether visitors also arrive by IPv6. */
  hasIpv6?: true;
  /** Whether the owner sometimes sets a password or a custom rule. */
  isGuarded?: true;
  /** Whether the web service reads external volumes. */
  hasExternalVolumes?: true;
}

/** The services other than the web service. */
export const OTHER_SERVICES = ["store", "worker"] as const;
export type OtherService = (typeof OTHER_SERVICES)[number];

/** Ways in which a version of the web service can be broken. */
export const FAULTS = ["ends", "silent", "500"] as const;

const IMAGE = "debian:trixie-slim";

/** The folder of a project. Changes reach its files at once, and the site with the next update. */
export class Shop {
  folder: string;
  readonly others: OtherService[];
  /** Whether the project has the name of its folder. */
  lacksProjectName: boolean;
  /** The version of each service in the project's files. */
  readonly versions = { web: "1", store: "1", worker: "1" };
  /** Whether the image of the web service has `VOLUME /data`. */
  hasImageVolume: boolean;
  /** The version of the web service that the registry has. */
  published = "1";
  private registry?: Registry;

  /**
   * @param name the name of the Compose project
   * @param proxyPort port of nginx on this host
   */
  constructor(
    readonly name: string,
    readonly traits: Traits,
    private readonly proxyPort = 0,
  ) {
    this.others = OTHER_SERVICES.filter((other) => traits[other]);
    this.lacksProjectName = traits.lacksProjectName ?? false;
    this.hasImageVolume = traits.data === "image";
    this.folder = join(mkdtempSync(join(tmpdir(), "shop-")), name);
    mkdirSync(join(this.folder, "data"), { recursive: true });
    // World-writable, so that the user who runs the tests can remove what root writes there.
    chmodSync(join(this.folder, "data"), 0o777);
    writeFileSync(join(this.folder, "program.pl"), readScript("shop.pl"));
    writeFileSync(join(this.folder, ".dockerignore"), "data\n");
    this.write();
  }

  /** Volume names by key. One resembles the name of a node's volume, the other that of a project volume. */
  get externalVolumes() {
    return { media: `${this.name}-s3-media`, archive: `${this.name}_archive` };
  }

  /** Name of a service's container in the user's project. */
  containerOf(service: string): string {
    return `${this.name}-${service}-1`;
  }

  /** Publishes the first version. The engine does not have its image yet. */
  useRegistry(registry: Registry): void {
    this.registry = registry;
    this.publish(this.versions.web);
    this.write();
  }

  /** Pushes a version of the web service to the registry, as a pipeline on another machine does. */
  publish(version: string): void {
    this.registry!.push(this.name, this.buildDockerfile(version));
    this.published = version;
  }

  /** The version of the web service that `up` deploys. With a registry, that is the version that was pulled last. */
  readWebVersion(): string {
    if (!this.registry) return this.versions.web;
    const command = ["image", "inspect", "--format={{.Config.Env}}", this.pulledImage];
    const { stdout } = spawnSync("docker", command, { encoding: "utf8" });
    return /VERSION=([\w-]+)/.exec(stdout)?.[1] ?? this.published;
  }

  addImageVolume(): void {
    this.hasImageVolume = true;
    this.write();
  }

  /** Image of the proxy. The program recognizes nginx by this name. */
  get nginx(): string {
    return `${this.name}/nginx`;
  }

  get compose(): string {
    return join(this.folder, "compose.yaml");
  }

  /** Renames the project's folder. */
  move(): void {
    const next = join(dirname(this.folder), `moved-${Date.now()}`);
    renameSync(this.folder, next);
    this.folder = next;
  }

  /** Writes the project's name into the compose file. */
  keepName(): void {
    this.lacksProjectName = false;
    this.write();
  }

  change(service: "web" | OtherService, version: string): void {
    this.versions[service] = version;
    if (service === "web" && this.registry) {
      this.publish(version);
      execFileSync("docker", ["pull", "--quiet", this.pulledImage]);
    }
    this.write();
  }

  remove(): void {
    this.registry?.remove();
    const parent = dirname(this.folder);
    // If `docker restart` starts a container after its folder was moved, Docker creates the missing path as root.
    const asRoot = ["run", "--rm", "--network=none", `--volume=${parent}:/shop`, IMAGE];
    execFileSync("docker", [...asRoot, "find", "/shop", "-mindepth", "1", "-delete"]);
    rmSync(parent, { recursive: true });
  }

  private get pulledImage(): string {
    return `${this.registry!.address}/${this.name}`;
  }

  private buildDockerfile(version: string): string {
    return [
      `FROM ${IMAGE}`,
      ...(this.traits.isBuilt ? ["COPY program.pl /"] : []),
      `ENV VERSION=${version}`,
      ...(this.hasImageVolume ? ["VOLUME /data"] : []),
    ].join("\n");
  }

  private write(): void {
    const { hasExternalVolumes, isBuilt, proxy, store, worker } = this.traits;
    writeFileSync(join(this.folder, "Dockerfile"), this.buildDockerfile(this.versions.web));
    const services = {
      web: {
        ...this.buildWebService(),
        ...(isBuilt && { image: undefined, build: "." }),
        ...(this.registry && { image: this.pulledImage, pull_policy: undefined }),
      },
      ...(store && { store: this.buildStoreService() }),
      ...(worker && {
        worker: { ...this.buildService("worker"), depends_on: worker === "after" ? ["web"] : [] },
      }),
      ...(proxy && { proxy: this.buildProxyService(proxy) }),
    };
    const external = mapValues(this.externalVolumes, (name) => ({ name, external: true }));
    const volumes = { uploads: {}, goods: {}, ...(hasExternalVolumes && external) };
    const model = { ...(!this.lacksProjectName && { name: this.name }), services, volumes };
    // JSON is valid YAML.
    writeFileSync(this.compose, JSON.stringify(model, undefined, 2));
  }

  /** Keeps `update` from pulling from any registry but the test's own. */
  private get pullPolicy() {
    return this.traits.isPulled && { pull_policy: "never" };
  }

  private buildService(service: "web" | OtherService, environment = {}) {
    const isBuilt = service === "web" && this.traits.isBuilt;
    const isInImage = isBuilt || (service === "web" && this.traits.isPulled);
    const version = isInImage ? {} : { VERSION: this.versions[service] };
    return {
      image: IMAGE,
      ...this.pullPolicy,
      command: ["perl", "/program.pl"],
      environment: { ...version, ...(this.traits.isSlow && { SLOW: "1" }), ...environment },
      volumes: isBuilt ? [] : ["./program.pl:/program.pl:ro"],
    };
  }

  private buildWebService() {
    const { data, hasExternalVolumes, keepsAddress, locks, store } = this.traits;
    const service = this.buildService("web", {
      ...(locks && { LOCKS: "1" }),
      ...(store && { STORE: "store" }),
      ...(keepsAddress && { KEEPS_ADDRESS: "1" }),
    });
    const condition = store === "healthy" ? "service_healthy" : "service_started";
    const dependency = { condition, restart: store === "restart" };
    const dataMounts = { volume: "uploads:/data", folder: "./data:/data", anonymous: "/data" };
    return {
      ...service,
      ports: ["8000"],
      volumes: [
        ...service.volumes,
        ...(hasExternalVolumes ? ["media:/media:ro", "archive:/archive:ro"] : []),
        ...(data && data !== "image" ? [dataMounts[data]] : []),
      ],
      depends_on: store ? { store: dependency } : {},
    };
  }

  private buildStoreService() {
    const service = this.buildService("store");
    const connect = 'exit !IO::Socket::INET->new("127.0.0.1:8000")';
    return {
      ...service,
      expose: ["8000"],
      volumes: [...service.volumes, this.traits.data === "anonymous" ? "/data" : "goods:/data"],
      healthcheck: {
        test: ["CMD", "perl", "-MIO::Socket::INET", "-e", connect],
        // Each check starts runc, so a shorter interval would take much of a core.
        interval: "2s",
        retries: 50,
      },
    };
  }

  private buildProxyService(proxy: "http" | "https") {
    const isSecure = proxy === "https";
    const secure = "ssl; ssl_certificate /site.pem; ssl_certificate_key /site.pem";
    const listen = isSecure ? `443 ${secure}` : "80";
    const site = `server { listen ${listen}; location / { proxy_pass http://web:8000; } }`;
    writeFileSync(join(this.folder, "site.conf"), site);
    const certificate = join(this.folder, "site.pem");
    if (isSecure && !existsSync(certificate)) writeFileSync(certificate, createTestCertificate());
    return {
      image: this.nginx,
      ...this.pullPolicy,
      ports: [`127.0.0.1:${this.proxyPort}:${isSecure ? 443 : 80}`],
      volumes: [
        "./site.conf:/etc/nginx/conf.d/default.conf:ro",
        ...(isSecure ? ["./site.pem:/site.pem:ro"] : []),
      ],
      depends_on: ["web"],
    };
  }
}
