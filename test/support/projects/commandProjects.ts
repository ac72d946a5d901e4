/** A project of each kind for the command table. Each has a site with one node, and a resource of another provider. */
import { execFileSync } from "node:child_process";
import { appendFileSync, copyFileSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type Docker from "dockerode";
import { findFreePortRange } from "../../../lib/checks/freePorts";
import { BASE_IMAGE } from "../../../lib/engine/image";
import type { Kind } from "../../../tools/cli/scope";
import { listMachines } from "../../../workshop/machines/project";
import { engine, LabCheckout, removeObjects, type LabHost } from "../lab/checkout";
import { copyInstalledPackage } from "./installedPackage";
import { onSwarm, portOf } from "../engine/machines";
import { declareOther, withOtherProvider } from "../otherProvider";
import { userEnvironment } from "./userEnvironment";
import { UserProject } from "./userProject";
import { readScript } from "../servers/perl";

/** The name of the stack and of the site. The names of all objects of the test begin with it. */
export const NAME = "e2e-commands";

export interface Project {
  folder: string;
  env: NodeJS.ProcessEnv;
  /** The executable that `npx scaling-lab` runs. */
  program: string;
  /** Arguments that a command needs in this project, in addition to those in the table. */
  extraArguments: (command: string) => string[];
  engine: Docker;
  /** Port of this host on which the site serves. */
  port: number;
  /** Log file with a line for each operation on the other provider's resource. */
  otherLog: string;
  /** Deploys what has to exist before the first command. */
  prepare(): Promise<unknown>;
  pulumi(...args: string[]): Promise<string>;
  remove(): Promise<void>;
}

/** The worker has `apache2ctl`, but runs no Apache. The external volume is named like one of the site's volumes. */
const COMPOSE_FILES = {
  "server.pl": readScript("http.pl"),
  Dockerfile: `FROM ${BASE_IMAGE}\nCOPY server.pl /\nCMD ["perl", "/server.pl"]\n`,
  "worker.Dockerfile": `FROM ${BASE_IMAGE}
RUN printf '#!/bin/sh\\ntouch /tmp/reloaded\\n' >/usr/bin/apache2ctl && chmod +x /usr/bin/apache2ctl
`,
  "compose.yaml": `name: ${NAME}-shop
services:
  web:
    build: .
    expose: ["8000"]
    depends_on: [worker]
    volumes: ["uploads:/data"]
    deploy: { update_config: { order: start-first } }
  worker:
    build: { context: ., dockerfile: worker.Dockerfile }
    command: sleep infinity
    init: true
    volumes: ["work:/work"]
volumes:
  work: {}
  uploads: { external: true, name: ${NAME}-s3-data }
`,
};

export function git(folder: string, ...args: string[]): string {
  const identity = ["-c", "user.name=test", "-c", "user.email=test@example.com"];
  return execFileSync("git", [...identity, ...args], { cwd: folder, encoding: "utf8" });
}

function commitAll(folder: string): void {
  git(folder, "init", "--quiet");
  git(folder, "add", "--all");
  git(folder, "commit", "--quiet", "--message=first");
}

/** Creates a clone. The commit has the package's program; the working tree adds a resource of another provider. */
async function createClone(host?: LabHost, files?: Record<string, string>) {
  process.env.PATH = withOtherProvider();
  const lab = await LabCheckout.create(NAME, host);
  const inFolder = (file: string) => join(lab.folder, file);
  const settings = { nodeCount: 1, nodeCapacity: 10, ...(!host && { compareSeconds: 0 }) };
  for (const [key, value] of Object.entries(settings)) await lab.configure(key, value);
  if (files) {
    mkdirSync(inFolder("shop"));
    for (const [name, text] of Object.entries(files)) writeFileSync(inFolder(`shop/${name}`), text);
    await lab.configure("app", "shop/compose.yaml");
  }
  // `review` reads the stack dev. The other two stacks take the names of temporary sites.
  for (const stack of ["dev", "bench", "blackfriday"]) {
    copyFileSync(inFolder(`Pulumi.${NAME}.yaml`), inFolder(`Pulumi.${stack}.yaml`));
  }
  commitAll(lab.folder);
  const otherLog = inFolder(".git/other.log");
  appendFileSync(inFolder("index.ts"), declareOther(otherLog));
  const project: Project = {
    folder: lab.folder,
    env: { ...process.env, ...(host && { DOCKER_HOST: host.dockerHost }) },
    program: inFolder("tools/pulumi/bin/scaling-lab"),
    extraArguments: () => [],
    engine: lab.host.engine,
    port: lab.config.httpPort as number,
    otherLog,
    prepare: async () => undefined,
    pulumi: (...args) => lab.succeed(...args),
    remove: () => lab.remove(...(files ? [`${NAME}-shop`] : [])),
  };
  return { lab, project };
}

async function createCompose(): Promise<Project> {
  const { lab, project } = await createClone(undefined, COMPOSE_FILES);
  // `start` then deploys the second version.
  const prepare = async () => {
    await lab.up();
    lab.edit("shop/Dockerfile", "CMD", "ENV VERSION=2\nCMD");
  };
  return { ...project, prepare };
}

/** Needs a Swarm of one machine, so that its engine has all objects of the site. */
async function createSwarm(): Promise<Project> {
  const machines = await listMachines();
  const { project } = await createClone(onSwarm(machines));
  return { ...project, port: portOf(machines[0].url) };
}

/** Resources that the user's program declares next to the site. Their names resemble those of the site's objects. */
export const UNRELATED_RESOURCES = [`${NAME}-blog`, `${NAME}-db-s3`, `${NAME}-keep`];

async function createProgram(): Promise<Project> {
  const user = new UserProject();
  const [blog, container, volume] = UNRELATED_RESOURCES;
  const port = await findFreePortRange(NAME, 2);
  const otherLog = join(user.home, "other.log");
  user.env = { PATH: withOtherProvider(userEnvironment(user.home).PATH) };
  user.write({
    ".gitignore": "node_modules\n.pulumi-state\n",
    "Pulumi.yaml": `name: shop
runtime: nodejs
plugins:
  providers:
    - { name: lab, path: ./node_modules/dynamic-scaling-lab/plugins/lab }
    - { name: docker, path: ./node_modules/dynamic-scaling-lab/plugins/docker-auto }
`,
    "index.js": `const docker = require("@pulumi/docker");
const pulumi = require("@pulumi/pulumi");
const { Lab } = require("dynamic-scaling-lab");
const nodeCount = new pulumi.Config().getNumber("replicas") ?? 1;
new Lab("${NAME}", { httpPort: ${port}, nodeCount, settings: { nodeCapacity: 10 } });
new Lab("${blog}", { httpPort: ${port + 1}, nodeCount: 1 });
new docker.Container("${container}", { name: "${container}", image: "${BASE_IMAGE}", command: ["sleep", "infinity"] });
new docker.Volume("${volume}", { name: "${volume}" });
${declareOther(otherLog)}`,
  });
  await copyInstalledPackage(user.folder);
  const pulumi = (...args: string[]) => user.run(`npx pulumi ${args.join(" ")}`);
  await pulumi("stack", "init", NAME);
  commitAll(user.folder);
  return {
    folder: user.folder,
    env: { ...userEnvironment(user.home), ...user.env },
    program: join(user.folder, "node_modules/.bin/scaling-lab"),
    extraArguments: (command) => (command === "autoscale" ? ["--key", "replicas"] : []),
    engine,
    port,
    otherLog,
    prepare: () => pulumi("up", "--skip-preview"),
    pulumi,
    async remove() {
      await pulumi("destroy", "--skip-preview");
      await removeObjects(engine, NAME);
      user.remove();
    },
  };
}

export const CREATE_PROJECT: Record<Kind, () => Promise<Project>> = {
  lab: async () => (await createClone()).project,
  compose: createCompose,
  program: createProgram,
  swarm: createSwarm,
};
