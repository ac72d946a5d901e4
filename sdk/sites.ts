/** What the package exports: complete sites, for your Pulumi program. */
import { createHash } from "node:crypto";
import * as pulumi from "@pulumi/pulumi";
import type { DeclaredSite } from "../components/outputs";
import { declareHosting, needsHosting } from "../hosting";
import type { ExternalInputs } from "../hosting/components/nodeInputs";
import { mapValues } from "../hosting/compose/model";
import type { SiteImageInputs } from "../hosting/resources/siteImage";
import main from "../index";
import { isInline, isMocked, isKnown } from "../lib/pulumi/internals/runtime";
import { omitOwnRecords } from "../lib/pulumi/internals/stackTraces";
import { awaitOutputs } from "../lib/pulumi/outputs";
import { checkKeys } from "../lib/settings/configKeys";
import { findExposedState } from "../lib/settings/exposedState";
import {
  DEFAULTS,
  KEYS,
  formatInvalidSetting,
  type Key,
  type LabConfig,
} from "../lib/settings/labConfig";
import { validateLabConfig } from "../lib/settings/readConfig";
import { NOTHING_CHANGED, refuseIfAny } from "../lib/settings/refuseIfAny";
import { SETTINGS } from "../lib/settings/settings";
import { nameArgument, nameArguments, type SiteType } from "../lib/settings/siteArguments";
import { LabResource, registerSite } from "../lib/site/labResource";
import { readStackState } from "../lib/state/readStackState";
import type { RefusalInputs } from "../resources/refusal";
import {
  NOT_FOR_COMPONENTS,
  type LabArgs,
  type LoadBalancedSiteArgs,
  type SiteArgs,
} from "./siteArgs";

export type { LabArgs, LoadBalancedSiteArgs, SiteArgs, SiteSettings } from "./siteArgs";

/** The arguments of a site, translated for the program. */
interface SiteDefinition {
  settings: Partial<LabConfig>;
  /** The settings that count as the user's choice, although they come from a dedicated argument. */
  chosen?: Key[];
  external?: ExternalInputs;
}

abstract class SiteComponent extends pulumi.ComponentResource {
  /** Address of the site. It resolves when every node has passed a health check. */
  readonly url: pulumi.Output<string>;
  /** Address of the site with HTTPS; undefined if it has none. It resolves with `url`. */
  readonly httpsUrl: pulumi.Output<string | undefined>;
  /** Name of the site's Docker network, in which containers reach the site as `ha`. It resolves when the network exists. */
  readonly networkName: pulumi.Output<string>;

  /** @internal */
  constructor(
    type: SiteType,
    name: string,
    args: SiteArgs,
    define: (parent: pulumi.Resource) => SiteDefinition,
    opts?: pulumi.ComponentResourceOptions,
  ) {
    // Registering the component would already store its secret arguments.
    refuseExposedState(name);
    super(`lab:index:${type}`, name, hideSecrets(args), opts);
    registerSite(this, name);
    omitOwnRecords();
    const declared = declareIn(this, type, name, args, define(this));
    // The commands find the outputs in the state. Pulumi also waits for them before it considers the program complete.
    this.registerOutputs(declared.then(({ outputs }) => outputs));

    const site = pulumi.output(declared);
    const serving = site.apply(({ haproxyConfig, outputs }) =>
      haproxyConfig.id.apply(() => outputs),
    );
    this.url = serving.url;
    this.httpsUrl = serving.apply(({ httpsUrl }) => httpsUrl);
    this.networkName = site.apply(({ network }) => network.id.apply(() => network.plannedName));
  }
}

function refuseExposedState(name: string): void {
  // An inline program shares neither its environment nor its folder with the CLI.
  if (isInline()) return;
  const [problem] = findExposedState(
    pulumi.getStack(),
    pulumi.runtime.getRootDirectory(),
    process.env,
  );
  if (problem) throw new pulumi.RunError(`the site ${name} was not changed: ${problem}`);
}

/** Marks the secret arguments, because the state and previews show the arguments of a component. */
function hideSecrets(args: SiteArgs & Pick<LoadBalancedSiteArgs, "secrets">): pulumi.Inputs {
  const { secrets, settings } = args;
  const hide = (value: unknown) => (value === undefined ? undefined : pulumi.secret(value));
  const hideSetting = (value: unknown, key: string) =>
    SETTINGS[key as Key]?.isSecret ? hide(value) : value;
  return {
    ...args,
    secrets: hide(secrets),
    settings: settings && mapValues<unknown, unknown>(settings, hideSetting),
  };
}

/** Checks the arguments and the machine, and then declares the resources of a site. */
async function declareIn(
  parent: pulumi.Resource,
  siteType: SiteType,
  name: string,
  args: SiteArgs,
  { chosen = [], external, settings }: SiteDefinition,
): Promise<DeclaredSite> {
  const { httpPort = DEFAULTS.httpPort, subnet = chooseSubnet(name) } = args;
  try {
    const fromArguments = { httpPort, subnet, ...normalizeSettings(settings) };
    const fromSettings = normalizeSettings(await readSettings(name, args.settings));
    for (const warning of listOverrides(siteType, args, fromArguments, fromSettings)) {
      void pulumi.log.warn(`${name}: ${warning}`);
    }
    const config = validateLabConfig({
      ...DEFAULTS,
      // Two sites cannot have the same ports.
      adminPort: 0,
      nodePorts: 0,
      statsPort: 0,
      ...fromArguments,
      ...fromSettings,
      set: new Set([...chosen, ...Object.keys(fromSettings)]),
      site: name,
      siteType,
      stack: pulumi.getStack(),
      namePrefix: `${name}-`,
    });
    // The connection to Pulumi identifies this run of the program.
    refuseTaken(config, pulumi.runtime.getMonitor()!);
    const state = await readStackState(name);
    if (external || needsHosting(config, state)) {
      return await declareHosting(config, state, { parent }, external);
    }
    return await main.declareLab(config, state, { parent });
  } catch (error) {
    const message = nameArguments((error as Error).message, siteType);
    (error as Error).message = limitToSite(message, name);
    if (isInline() && !isMocked()) await failUpdate(parent, (error as Error).message);
    throw error;
  }
}

/**
 * Other resources of the program may have changed, so a refusal must speak only of this site.
 *
 * @internal
 */
export function limitToSite(message: string, name: string): string {
  if (!message.startsWith(NOTHING_CHANGED)) return message;
  return `the site ${name} was not changed${message.slice(NOTHING_CHANGED.length)}`;
}

/** One warning for each given argument that `settings` overrides. It has no values, because any setting can be a secret. */
function listOverrides(
  siteType: SiteType,
  args: SiteArgs,
  fromArguments: Partial<LabConfig>,
  fromSettings: Partial<LabConfig>,
): string[] {
  const isGiven = (argument: string) => args[argument as keyof SiteArgs] !== undefined;
  const differs = (key: Key) => key in fromSettings && fromSettings[key] !== fromArguments[key];
  return KEYS.filter(differs).flatMap((key) => {
    const argument = nameArgument(key, siteType);
    return isGiven(argument)
      ? `settings.${key} overrides the argument ${argument}; remove one of them`
      : [];
  });
}

/**
 * After an error in a promise, the Automation API still tells Pulumi that the program is complete, and Pulumi would delete the
 * resources that the site has not declared. A resource that its provider refuses stops the update first.
 */
async function failUpdate(parent: pulumi.Resource, reason: string): Promise<void> {
  const { urn } = new LabResource<RefusalInputs>("Refusal", "refusal", { reason }, { parent });
  await awaitOutputs(pulumi.recover(urn, () => ""));
}

/** For each run of a program: the ports and subnets that are taken, with the name of the site that has each. */
const RUNS = new WeakMap<object, Map<string, string>>();

/**
 * Refuses a port or subnet that another site of the program has. Docker would refuse it only after the first site exists.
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
    return owner
      ? [formatInvalidSetting(config, key, `a value that the site ${owner} does not have`)]
      : [];
  });
  refuseIfAny(problems);
}

const ALLOWED = KEYS.filter((key) => !NOT_FOR_COMPONENTS.some((other) => other === key));

/**
 * The values of the settings, which decide the plan.
 *
 * @throws pulumi.RunError for unknown keys, and for values that are not known before the update
 */
async function readSettings(name: string, settings: SiteArgs["settings"] = {}) {
  const problems = checkKeys(Object.keys(settings), ALLOWED);
  const read = Object.entries(settings).map(async ([key, value]) => {
    if (await isKnown(pulumi.output(value))) return [key, await awaitOutputs(value)];
    problems.push(`${key}: expected a value that a preview knows`);
    return [];
  });
  const values = await Promise.all(read);
  // The part after the semicolon is a command for stack settings, which does not help here.
  refuseIfAny(problems.map((problem) => `${name}: settings: ${problem.split(";", 1)[0]}`));
  return Object.fromEntries(values) as Partial<LabConfig>;
}

/** Reads each text as a stack's setting is read, which for example sorts a certificate. An undefined value counts as unset. */
function normalizeSettings(settings: Partial<LabConfig>): Partial<LabConfig> {
  const entries = KEYS.filter((key) => settings[key] !== undefined).map((key) => {
    const value = settings[key];
    return [key, typeof value === "string" ? SETTINGS[key].read(value) : value];
  });
  return Object.fromEntries(entries) as Partial<LabConfig>;
}

/** Derives the subnet from the name, so that it stays the same. Docker assigns no networks from this range. */
function chooseSubnet(name: string): string {
  const [a, b] = createHash("sha256").update(name).digest();
  return `10.${128 + (a % 64)}.${b}.0/24`;
}

function defineApplication(args: LoadBalancedSiteArgs, parent: pulumi.Resource): SiteDefinition {
  const {
    domains = [],
    environment = {},
    healthPath,
    networks = [],
    secrets = {},
    volumes = {},
  } = args;
  const { imageId } = new SiteImage(args.image, parent);
  const settings = {
    nodeCount: args.replicas ?? DEFAULTS.nodeCount,
    appPort: args.port ?? DEFAULTS.appPort,
    domain: domains.join(","),
    healthPath: healthPath ?? DEFAULTS.healthPath,
    publishAddress: domains.length > 0 ? "0.0.0.0" : DEFAULTS.publishAddress,
  };
  const external = {
    image: imageId,
    environment: pulumi.output(environment) as ExternalInputs["environment"],
    networks: pulumi.output(networks) as ExternalInputs["networks"],
    secrets: pulumi.secret(secrets) as ExternalInputs["secrets"],
    volumes,
  };
  return { chosen: args.replicas === undefined ? [] : ["nodeCount"], external, settings };
}

/** Resolves the name of an image to its id, and pulls the image if necessary. */
class SiteImage extends LabResource<SiteImageInputs> {
  declare readonly imageId: pulumi.Output<string>;

  constructor(image: pulumi.Input<string>, parent: pulumi.Resource) {
    super("SiteImage", "image", { name: image }, { parent, outputs: ["imageId"] });
  }
}

/**
 * Nodes with your application behind HAProxy. With start-first, a new version is checked on spare nodes, which then
 * serve while the nodes are replaced. With stop-first (`settings.updateOrder`), the old version stops first: requests
 * wait for the new one, and can fail if it is slow to start or broken. See docs/updates.md.
 */
export class LoadBalancedSite extends SiteComponent {
  constructor(name: string, args: LoadBalancedSiteArgs, opts?: pulumi.ComponentResourceOptions) {
    super("LoadBalancedSite", name, args, (site) => defineApplication(args, site), opts);
  }
}

/** The lab of the course: its example application behind HAProxy, with gossip. */
export class Lab extends SiteComponent {
  constructor(name: string, args: LabArgs = {}, opts?: pulumi.ComponentResourceOptions) {
    const { nodeCount = DEFAULTS.nodeCount } = args;
    super("Lab", name, args, () => ({ settings: { nodeCount } }), opts);
  }
}

/** The program that the stack's settings describe. The index file that `npx scaling-lab init` writes calls it. */
export const program = (): Promise<object> => main();
