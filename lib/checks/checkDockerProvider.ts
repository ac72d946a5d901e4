/** Checks that the Docker provider that Pulumi runs matches the state and the engine. */
import { existsSync, realpathSync } from "node:fs";
import * as pulumi from "@pulumi/pulumi";
import { chooseEndpoint, DEFAULT_ENGINE, type Endpoint } from "../engine/endpoint";
import { peek } from "../pulumi/outputs";
import { findPluginPath, readProjectFile } from "../settings/pulumiFiles";
import {
  IDENTIFY_FALLBACK,
  readProviderVersion,
  SWITCH_TO_OFFICIAL,
  type DockerProvider,
  type FallbackIdentity,
} from "../state/dockerProvider";

/** The sockets that the official provider tries if the default socket does not respond. */
const DOCKER_DESKTOP = /\/\.docker\/(run|desktop)\/docker\.sock$/;

const PACKAGE = __dirname.includes("node_modules") ? "./node_modules/dynamic-scaling-lab" : ".";

const WOULD_REPLACE =
  "the official Docker provider would replace networks and containers of this stack, because the fallback provider has created " +
  `them; to keep the fallback, make this the docker entry under plugins.providers in Pulumi.yaml: - { name: docker, path: ${PACKAGE}/plugins/docker }; ` +
  `after that, ${SWITCH_TO_OFFICIAL}`;

/** The program runs that have already warned about the fallback. A program can have several sites, but warns once. */
const warnedRuns = new WeakSet<object>();

/**
 * Checks the provider, and warns if the fallback takes over a stack that it did not create.
 *
 * @param writer the provider that wrote the state; undefined for a new stack
 * @param parent the site's component, which can have an explicit provider
 * @returns a message for each problem
 */
export async function checkDockerProvider(
  writer: DockerProvider | undefined,
  parent?: pulumi.Resource,
): Promise<string[]> {
  const engineProblems = await checkSameEngine(parent);
  if (engineProblems.length > 0) return engineProblems;
  const fallback = await (parent ? identifyFallback(parent) : identifyDefaultProvider());
  if (writer === "fallback") return fallback ? [] : [WOULD_REPLACE];
  const run = pulumi.runtime.getMonitor()!;
  if (fallback?.reason && !pulumi.runtime.isDryRun() && !warnedRuns.has(run)) {
    warnedRuns.add(run);
    const effect = "so a fallback with fewer features manages this stack";
    void pulumi.log.warn(`${fallback.reason}, ${effect}; later, ${SWITCH_TO_OFFICIAL}`);
  }
  return [];
}

/** Makes Pulumi start the default provider, unless that would connect to another engine. */
export async function startDockerProvider(): Promise<void> {
  if ((await checkSameEngine()).length === 0) await identifyDefaultProvider();
}

/** By program run. Pulumi would answer a second request only after it has started the provider `lab`. */
const defaultProviders = new WeakMap<object, Promise<FallbackIdentity | undefined>>();

const identifyDefaultProvider = () =>
  defaultProviders.getOrInsertComputed(pulumi.runtime.getMonitor()!, () => identifyFallback());

/**
 * @returns undefined for the official provider
 * @throws if no provider starts
 */
async function identifyFallback(parent?: pulumi.Resource): Promise<FallbackIdentity | undefined> {
  try {
    const options = { parent, version: readProviderVersion() };
    const identity: unknown = await pulumi.runtime.invoke(IDENTIFY_FALLBACK, {}, options);
    return identity ?? {};
  } catch (error) {
    if (/unrecognized data function/i.test((error as Error).message)) return undefined;
    throw error;
  }
}

/** `lab:` resources use the engine of Docker's CLI. `docker:` resources on another engine would split the site. */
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
    `${endpoint.source}: the official Docker provider ignores contexts, and would use a different engine than the nodes; to use ` +
      `the same one: export DOCKER_HOST=${endpoint.address}`,
  ];
}

/** The host of the component's explicit provider, or else `docker:host` in the stack's configuration. */
function readProviderHost(parent?: pulumi.Resource): Promise<string | undefined> {
  const provider = parent?.getProvider("docker:index:Provider") as
    { host?: pulumi.Output<string | undefined> } | undefined;
  return peek(pulumi.output(provider ? provider.host : new pulumi.Config("docker").get("host")));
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
