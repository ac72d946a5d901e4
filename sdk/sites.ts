/** What the package exports: complete sites, for the user's Pulumi program. */
import { createHash } from "node:crypto";
import * as pulumi from "@pulumi/pulumi";
import { LabNetwork } from "../components/network";
import { describeOutputs } from "../components/outputs";
import { openSite } from "../components/site";
import {
  NOT_FOR_COMPONENTS,
  type LabArgs,
  type LoadBalancedSiteArgs,
  type SiteArgs,
} from "./siteArgs";
import { declareHosting, hosting } from "../hosting";
import { readImage } from "../hosting/apps";
import type { Given } from "../hosting/components/composeNode";
import { planHosting } from "../hosting/plan";
import declareSite from "../index";
import { isInline } from "../lib/checks/isInline";
import { isMocked } from "../lib/checks/isMocked";
import { checkKeys } from "../lib/settings/configKeys";
import { DEFAULTS, KEYS, refusal, type Key, type LabConfig } from "../lib/settings/labConfig";
import { checkConfig } from "../lib/settings/readConfig";
import { refuseIfAny } from "../lib/settings/refuseIfAny";
import { SETTINGS } from "../lib/settings/settings";
import { nameArguments } from "../lib/settings/siteArguments";
import { LabResource, type Owner } from "../plugins/labResource";

export type { LabArgs, LoadBalancedSiteArgs, SiteArgs, SiteSettings } from "./siteArgs";

/** What a kind of site makes of its arguments. */
interface Described {
  settings: Partial<LabConfig>;
  given?: Given;
}

abstract class SiteComponent extends pulumi.ComponentResource {
  /** Address of the site. It resolves when every node has passed a health check. */
  readonly url: pulumi.Output<string>;
  /** Name of the site's Docker network, in which containers reach the site as `ha`. It resolves when the network exists. */
  readonly networkName: pulumi.Output<string>;

  /** @internal */
  constructor(
    type: string,
    name: string,
    args: SiteArgs,
    describe: (parent: pulumi.Resource) => Described,
    opts?: pulumi.ComponentResourceOptions,
  ) {
    const children = new Map<string, pulumi.Resource>();
    const collect: pulumi.ResourceTransformation = (child) =>
      void children.set(child.type, child.resource);
    super(
      `lab:index:${type}`,
      name,
      args,
      pulumi.mergeOptions(opts, { transformations: [collect] }),
    );

    const declared = declareIn(this, name, args, describe(this));
    // The commands find the outputs in the state. Until they are registered, Pulumi does not take the program for complete.
    this.registerOutputs(declared);
    const idOf = (childType: string) => (children.get(childType) as pulumi.CustomResource).id;
    const outputs = pulumi.output(declared);
    this.url = outputs.apply(({ url }) => idOf("lab:index:HaproxyConfig").apply(() => url));
    this.networkName = outputs.apply(() =>
      idOf("docker:index/network:Network").apply(() => `${name}-heig`),
    );
  }
}

/** Checks the arguments and the machine, and then declares the resources of a site. @returns its outputs */
async function declareIn(
  parent: pulumi.Resource,
  name: string,
  { httpPort = DEFAULTS.httpPort, subnet = chooseSubnet(name), ...args }: SiteArgs,
  { given, settings }: Described,
) {
  try {
    const config = checkConfig({
      ...DEFAULTS,
      // Two sites cannot have the same ports.
      adminPort: 0,
      nodePorts: 0,
      statsPort: 0,
      httpPort,
      subnet,
      ...settings,
      ...(await readSettings(name, args.settings)),
      site: name,
      stack: pulumi.getStack(),
      namePrefix: `${name}-`,
    });
    // Each run of the program has a connection of its own to Pulumi.
    refuseTaken(config, pulumi.runtime.getMonitor()!);
    return await (given ? declareGiven(config, parent, given) : declareSite(config, parent));
  } catch (error) {
    // Other resources of the program can have changed.
    const message = nameArguments((error as Error).message);
    (error as Error).message = message.replace(/^nothing was/, `the site ${name} was not`);
    if (isInline() && !isMocked()) await failUpdate(parent, name, (error as Error).message);
    throw error;
  }
}

/**
 * After an error in a promise, the Automation API still tells Pulumi that the program is complete, and Pulumi would delete the
 * resources that the site has not declared. A resource that its provider refuses stops the update first.
 */
async function failUpdate(parent: pulumi.Resource, site: string, reason: string): Promise<void> {
  const { urn } = new LabResource("Refusal", "refusal", { config: { site }, parent }, { reason });
  await (urn as unknown as { promise(): Promise<string> }).promise().catch(() => undefined);
}

/** What the sites of each run of a program have, with their names. */
const RUNS = new WeakMap<object, Map<string, string>>();

/**
 * Docker would refuse the second of two sites with the same port or network, when the first one is there.
 *
 * @internal
 */
export function refuseTaken(config: LabConfig, run: object): void {
  const taken = RUNS.get(run) ?? new Map<string, string>();
  RUNS.set(run, taken);
  const { domain, sharePorts, site, tlsCertificate } = config;
  const keys = [
    ...(sharePorts ? [] : (["httpPort"] as const)),
    ...(sharePorts || !(domain || tlsCertificate) ? [] : (["httpsPort"] as const)),
    ...(["statsPort", "adminPort", "nodePorts", "subnet"] as const),
  ].filter((key) => config[key] !== 0);
  const problems = keys.flatMap((key) => {
    const owner = taken.get(String(config[key]));
    taken.set(String(config[key]), owner ?? site!);
    return owner ? [refusal(config, key, `a value that the site ${owner} does not have`)] : [];
  });
  refuseIfAny(problems);
}

/** As declareSite, for an application whose image and environment come from other resources. */
async function declareGiven(config: LabConfig, parent: pulumi.Resource, given: Given) {
  const own = {
    ...hosting,
    fits: () => true,
    plan: () => planHosting(config, undefined, [readImage(config, Object.keys(given.volumes))]),
  };
  const plan = await openSite(config, [own], parent);
  const site = { ...plan, network: new LabNetwork("network", plan) };
  declareHosting(site, given);
  return describeOutputs(site);
}

const ALLOWED = KEYS.filter((key) => !NOT_FOR_COMPONENTS.some((other) => other === key));

/**
 * The values of the settings, which decide the plan. Secrets are outputs, because the state shows other arguments.
 *
 * @throws pulumi.RunError for secrets in plain text, and for values that are not known before the update
 */
async function readSettings(name: string, settings: SiteArgs["settings"] = {}) {
  const { problems } = checkKeys(Object.keys(settings), ALLOWED);
  const read = Object.entries(settings).map(async ([key, value]) => {
    const output = pulumi.output(value) as pulumi.Output<unknown> & { isKnown: Promise<boolean> };
    const isPlain = SETTINGS[key as Key]?.isSecret && !pulumi.Output.isInstance(value);
    if (isPlain) problems.push(`${key}: expected a secret, such as pulumi.secret(TEXT)`);
    else if (!(await output.isKnown))
      problems.push(`${key}: expected a value that a preview knows`);
    else return [key, await new Promise((resolve) => output.apply(resolve))];
    return [];
  });
  const values = await Promise.all(read);
  // What follows is a command for the settings of a stack.
  refuseIfAny(problems.map((problem) => `${name}: settings: ${problem.split(";", 1)[0]}`));
  return Object.fromEntries(values) as Partial<LabConfig>;
}

/** The name decides, so that the network stays the same. Docker itself takes no network from this range. */
function chooseSubnet(name: string): string {
  const [a, b] = createHash("sha256").update(name).digest();
  return `10.${128 + (a % 64)}.${b}.0/24`;
}

function describeApplication(
  name: string,
  args: LoadBalancedSiteArgs,
  parent: pulumi.Resource,
): Described {
  const { domains = [], environment = {}, healthPath, image, networks = [] } = args;
  const { secrets = {}, volumes = {} } = args;
  const { imageId } = new SiteImage(image, { config: { site: name }, parent });
  const settings = {
    nodeCount: args.replicas ?? DEFAULTS.nodeCount,
    appPort: args.port ?? DEFAULTS.appPort,
    domain: domains.join(","),
    healthPath: healthPath ?? DEFAULTS.healthPath,
    publishAddress: domains.length > 0 ? "0.0.0.0" : DEFAULTS.publishAddress,
  };
  const given = {
    image: imageId,
    environment: pulumi.output(environment) as Given["environment"],
    networks: pulumi.output(networks) as Given["networks"],
    secrets: pulumi.secret(secrets) as Given["secrets"],
    volumes,
  };
  return { given, settings };
}

class SiteImage extends LabResource {
  declare readonly imageId: pulumi.Output<string>;

  constructor(image: pulumi.Input<string>, owner: Owner) {
    super("SiteImage", "image", owner, { name: image, imageId: undefined });
  }
}

/** Nodes with your application behind HAProxy. A new version replaces the old one without a lost request. */
export class LoadBalancedSite extends SiteComponent {
  constructor(name: string, args: LoadBalancedSiteArgs, opts?: pulumi.ComponentResourceOptions) {
    super("LoadBalancedSite", name, args, (site) => describeApplication(name, args, site), opts);
  }
}

/** The lab of the course: its example application behind HAProxy, with gossip. */
export class Lab extends SiteComponent {
  constructor(name: string, args: LabArgs = {}, opts?: pulumi.ComponentResourceOptions) {
    const { nodeCount = DEFAULTS.nodeCount } = args;
    super("Lab", name, args, () => ({ settings: { nodeCount } }), opts);
  }
}

/** The program that the settings of the stack describe. The one that `npx scaling-lab init` writes hands over to it. */
export const program = (): Promise<object> => declareSite();
