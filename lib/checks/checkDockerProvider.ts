/** Whether the Docker provider that Pulumi runs fits the state and the engine. */
import { existsSync, realpathSync } from "node:fs";
import * as pulumi from "@pulumi/pulumi";
import { chooseEndpoint, type Endpoint } from "../engine/endpoint";
import {
  IDENTIFY_FALLBACK,
  SWITCH_TO_OFFICIAL,
  type DockerProvider,
  type FallbackIdentity,
} from "../plan/dockerProvider";
import { findPluginPath, readProjectFile } from "../settings/pulumiFiles";

// eslint-disable-next-line @typescript-eslint/no-require-imports
const { version } = require("@pulumi/docker/package.json") as { version: string };

const DEFAULT_ENGINE = "unix:///var/run/docker.sock";

/** Where the official provider looks if nothing answers at the default socket. */
const DOCKER_DESKTOP = /\/\.docker\/(run|desktop)\/docker\.sock$/;

const PACKAGE = __dirname.includes("node_modules") ? "./node_modules/dynamic-scaling-lab" : ".";

const WOULD_REPLACE =
  "the official Docker provider would replace networks and containers of this stack, because the fallback provider has created " +
  `them; to keep the fallback, write below plugins.providers in Pulumi.yaml: - { name: docker, path: ${PACKAGE}/plugins/docker }; ` +
  `after that, ${SWITCH_TO_OFFICIAL}`;

/** The runs of a program that have told the user about the fallback. A program can have several sites. */
const informed = new WeakSet<object>();

/**
 * Tells the user if the fallback steps in for a stack that it has not created.
 *
 * @param writer the provider that has written the state; undefined for a new stack
 * @param parent the site's component, which can have a provider of its own
 * @returns a text for each problem
 */
export async function checkDockerProvider(
  writer: DockerProvider | undefined,
  parent?: pulumi.Resource,
): Promise<string[]> {
  const elsewhere = await checkSameEngine(parent);
  if (elsewhere.length > 0) return elsewhere;
  const fallback = await identifyFallback(parent);
  if (writer === "fallback") return fallback ? [] : [WOULD_REPLACE];
  const run = pulumi.runtime.getMonitor()!;
  if (fallback?.reason && !pulumi.runtime.isDryRun() && !informed.has(run)) {
    informed.add(run);
    const effect = "so a fallback with fewer features manages this stack";
    void pulumi.log.warn(`${fallback.reason}, ${effect}; later, ${SWITCH_TO_OFFICIAL}`);
  }
  return [];
}

/** @returns undefined for the official provider. @throws if no provider starts */
async function identifyFallback(parent?: pulumi.Resource): Promise<FallbackIdentity | undefined> {
  try {
    const options = { parent, version };
    return ((await pulumi.runtime.invoke(IDENTIFY_FALLBACK, {}, options)) ??
      {}) as FallbackIdentity;
  } catch (error) {
    if (/unrecognized data function/i.test((error as Error).message)) return undefined;
    throw error;
  }
}

/** The `lab:` resources use the engine of Docker's CLI. With another one for the `docker:` resources, the site would be split. */
async function checkSameEngine(parent?: pulumi.Resource): Promise<string[]> {
  const endpoint = chooseEndpoint(process.env);
  const host = await readProviderHost(parent);
  if (host) {
    if (isSameEngine(chooseEndpoint({ DOCKER_HOST: host }).address, endpoint.address)) return [];
    return [
      `docker provider: got the host ${host}, expected the engine of Docker's CLI, ${endpoint.address}, on which the nodes ` +
        `run; to use that host for the whole site: export DOCKER_HOST=${host}`,
    ];
  }
  if (!isContextIgnored(endpoint)) return [];
  return [
    `${endpoint.source}: the official Docker provider ignores contexts, and would use another engine than the nodes; to use ` +
      `the same one: export DOCKER_HOST=${endpoint.address}`,
  ];
}

/** The host of the component's own provider, or that in the stack's configuration. */
function readProviderHost(parent?: pulumi.Resource): Promise<string | undefined> {
  const provider = parent?.getProvider("docker:index:Provider") as
    { host?: pulumi.Output<string | undefined> } | undefined;
  const host = pulumi.output(provider ? provider.host : new pulumi.Config("docker").get("host"));
  // Unlike `apply`, this also returns if a preview does not know the value.
  return (host as unknown as { promise(): Promise<string | undefined> }).promise();
}

/** plugins/docker and plugins/docker-auto follow the context. Pulumi starts neither if Pulumi.yaml names only `lab`. */
function isContextIgnored({ address, context }: Endpoint): boolean {
  if (!context || isSameEngine(address, DEFAULT_ENGINE) || DOCKER_DESKTOP.test(address)) {
    return false;
  }
  const project = readProjectFile(pulumi.runtime.getRootDirectory());
  return findPluginPath(project, "lab") !== undefined && !findPluginPath(project, "docker");
}

function isSameEngine(first: string, second: string): boolean {
  const resolve = (address: string) => {
    const path = address.replace(/^unix:\/\//, "");
    return existsSync(path) ? realpathSync(path) : address;
  };
  return resolve(first) === resolve(second);
}
