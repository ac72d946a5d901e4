/**
 * Pulumi's engine in memory: it compares each resource that the real program registers with the state, and calls the
 * real hooks and resource types in Pulumi's order. Pulumi's SDK itself waits for the dependencies of each resource.
 */
import * as pulumi from "@pulumi/pulumi";
import declareSite from "../../../index";
import { ignoreNotFound } from "../../../lib/engine/connect";
import type { LabConfig } from "../../../lib/settings/labConfig";
import { container } from "../../../lib/provider/containers/container";
import { diffTriggers } from "../../../lib/provider/diff";
import { defineLabProvider } from "../../../plugins/lab/main";
import type { ServerOptions } from "../../../lib/provider/pluginServer";
import type { Context, ResourceType } from "../../../lib/provider/resourceType";

type Values = Record<string, unknown>;

interface Resource {
  name: string;
  type: string;
}

interface Recorded extends Resource {
  id: string;
  inputs: Values;
  outputs: Values;
}

/** The types that take part in a rollout. All others only record their inputs. */
const REAL_TYPES = /:(Container|ComposeNode|HaproxyConfig|Identity|RollingStep|SpareNodes)$/;

function findType(token: string, labProvider: ServerOptions): ResourceType<object> {
  if (!REAL_TYPES.test(token)) return {};
  return token.startsWith("docker:") ? container : labProvider.resources[token];
}

/** Removes secret markers and undefined values, as Pulumi does before it calls a provider. */
const toPlain = (value: object) =>
  JSON.parse(JSON.stringify(value), (_key, part: Values | null) =>
    part?.[pulumi.runtime.specialSigKey] ? part.value : part,
  ) as Values;

export interface UpdateOptions {
  config: LabConfig;
  /** The id that a build of the nodes' image returns. */
  image: string;
  /** The names for `--replace`. */
  replace?: string[];
  /** The names for `--target`. */
  target?: string[];
  /** As with `--parallel 1`: a resource and its hooks occupy the only worker. By default, there is no limit. */
  hasOneWorker?: boolean;
}

/** Pulumi's state, by URN. */
export type State = Map<string, Recorded>;

const urnOf = ({ name, type }: Resource) => `urn:pulumi:model::model::${type}::${name}`;

const buildContext = (resource: Resource & { id?: string }): Context => ({
  urn: urnOf(resource),
  name: resource.name,
  id: resource.id ?? "",
  preview: false,
  timeoutSeconds: 60,
  signal: new AbortController().signal,
  log: () => undefined,
  showHeadline: () => undefined,
  onExit: () => () => undefined,
  onFailure: () => () => undefined,
});

/** `pulumi refresh`, for the containers. */
export async function refresh(state: State): Promise<void> {
  const provider = defineLabProvider();
  for (const [urn, recorded] of state) {
    const { inputs, type } = recorded;
    if (!/:(Container|ComposeNode)$/.test(type)) continue;
    const read = await findType(type, provider).read!(inputs, buildContext(recorded)).catch(
      ignoreNotFound,
    );
    if (!read) {
      state.delete(urn);
      continue;
    }
    const { outputs, ...changed } = read as { outputs?: object };
    recorded.inputs = toPlain({ ...inputs, ...changed });
    recorded.outputs = toPlain({ ...recorded.outputs, ...outputs, ...changed });
  }
}

/** One `pulumi up`. */
export class Update {
  readonly errors: string[] = [];
  /** The names of the resources that the update has created, changed or deleted. */
  readonly changed: string[] = [];
  private readonly provider = defineLabProvider();
  private readonly cancellation = new AbortController();
  private readonly exitHandlers = new Set<() => Promise<unknown>>();
  private readonly resourceOptions = new Map<string, pulumi.CustomResourceOptions>();
  /** Resources that Pulumi deletes at the end, because their replacement was created first. */
  private readonly replaced: Recorded[] = [];
  private workerIsFree = Promise.resolve();

  constructor(
    private readonly state: State,
    private readonly options: UpdateOptions,
  ) {}

  /** Ctrl-C: running operations are told to stop, and no new one begins. */
  cancel(): void {
    if (!this.cancellation.signal.aborted) this.errors.push("update canceled");
    this.cancellation.abort(new Error("cancelled"));
  }

  async run(): Promise<void> {
    const mocks: pulumi.runtime.Mocks = {
      newResource: (resource) => this.register(resource),
      call: ({ token, inputs }) => this.invoke(token, toPlain(inputs as object)),
    };
    await pulumi.runtime.setMocks(mocks, "model", "model", false, "organization");
    // The SDK cannot register hooks with mocks, so they are taken out of the options here.
    const captureOptions: pulumi.ResourceTransformation = ({ name, opts, props, type }) => {
      this.resourceOptions.set(urnOf({ name, type }), opts);
      return { props, opts: { ...opts, hooks: undefined } };
    };
    const options = { transformations: [captureOptions] };
    const root = new pulumi.ComponentResource("model:index:Root", "root", {}, options);
    await declareSite(this.options.config, root);
    await pulumi.runtime.disconnect();

    if (this.errors.length === 0) {
      await this.deleteObsolete().catch((error: Error) => this.errors.push(error.message));
    }
    for (const handler of [...this.exitHandlers].reverse()) {
      await handler().catch((error: Error) => this.errors.push(error.message));
    }
  }

  private async deleteObsolete(): Promise<void> {
    for (const old of this.replaced) await this.delete(old);
    for (const [urn, old] of this.state) {
      if (this.resourceOptions.has(urn) || !this.isTargeted(old)) continue;
      await this.delete(old);
      this.state.delete(urn);
    }
  }

  private isTargeted({ name }: Resource): boolean {
    return this.options.target?.includes(name) ?? true;
  }

  private async invoke(token: string, args: Values): Promise<Values> {
    if (token === "pulumi:pulumi:readStackResourceOutputs") {
      const resources = [...this.state].map(([urn, { outputs, type }]) => [urn, { type, outputs }]);
      return { outputs: Object.fromEntries(resources) };
    }
    try {
      await this.provider.functions![token](
        args as never,
        this.openContext({ name: "", type: "" }),
      );
      return {};
    } catch (error) {
      // The SDK expects a gRPC error.
      throw Object.assign(error as Error, { details: (error as Error).message });
    }
  }

  private async register({ custom, inputs, name, type }: pulumi.runtime.MockResourceArgs) {
    const resource = { name, type };
    await this.runInWorker(async () => {
      // After a failure, the rest of the program runs without any effect.
      if (!custom || this.errors.length > 0 || !this.isTargeted(resource)) return;
      await this.reconcile(resource, toPlain(inputs as object)).catch((error: Error) =>
        this.errors.push(`${name}: ${error.message}`),
      );
    });
    const { id = name, outputs = {} } = this.state.get(urnOf(resource)) ?? {};
    return { id, state: outputs };
  }

  private runInWorker(work: () => Promise<void>): Promise<void> {
    if (!this.options.hasOneWorker) return work();
    this.workerIsFree = this.workerIsFree.then(work);
    return this.workerIsFree;
  }

  private async reconcile(resource: Resource, declared: Values): Promise<void> {
    const urn = urnOf(resource);
    const type = findType(resource.type, this.provider);
    const old = this.state.get(urn);
    const inputs = toPlain((await type.check?.(declared, old?.inputs, resource.name)) ?? declared);
    if (!old) return this.create(resource, inputs);
    if (!REAL_TYPES.test(resource.type)) return this.save(resource, inputs, old);

    const changes = Object.values({
      ...(await type.diff?.(old.inputs, inputs, old.id)),
      ...diffTriggers(type, inputs),
    });
    const isReplacedByProvider = changes.some((kind) => kind.endsWith("-replace"));
    if (isReplacedByProvider || this.options.replace?.includes(resource.name)) {
      if (this.resourceOptions.get(urn)!.deleteBeforeReplace ?? isReplacedByProvider) {
        await this.delete(old);
        this.state.delete(urn);
      } else {
        this.replaced.push(old);
      }
      await this.create(resource, inputs);
    } else if (changes.length > 0) {
      await this.save(resource, inputs, old);
    } else {
      // Pulumi records the new inputs of an unchanged resource, but keeps its outputs.
      old.inputs = inputs;
    }
  }

  private async create(resource: Resource, inputs: Values): Promise<void> {
    const urn = urnOf(resource);
    const { hooks = {} } = this.resourceOptions.get(urn)!;
    const runHooks = async (list: unknown[] = [], id = "") => {
      const args = { ...resource, urn, id, newInputs: inputs };
      for (const hook of list as pulumi.ResourceHookFunction[]) await hook(args);
    };
    await runHooks(hooks.beforeCreate);
    await this.save(resource, inputs);
    await runHooks(hooks.afterCreate, this.state.get(urn)!.id);
  }

  private async save(resource: Resource, inputs: Values, old?: Recorded): Promise<void> {
    const { name, type } = resource;
    const last = old && { ...old.outputs, ...old.inputs };
    const applied = await findType(type, this.provider).apply?.(
      inputs,
      this.openContext(old ?? resource),
      last,
    );
    const { id = old?.id ?? name, ...outputs } = toPlain({ ...inputs, ...applied });
    if (type.endsWith("Image"))
      outputs.repoDigest = name === "webapp" ? this.options.image : "sha256:ha";
    this.state.set(urnOf(resource), { name, type, id: id as string, inputs, outputs });
    if (REAL_TYPES.test(type)) this.changed.push(name);
  }

  private async delete(old: Recorded): Promise<void> {
    await findType(old.type, this.provider)
      .delete?.(old.outputs, this.openContext(old))
      .catch(ignoreNotFound);
    this.changed.push(old.name);
  }

  private openContext(resource: Resource): Context {
    const onExit: Context["onExit"] = (handler) => {
      this.exitHandlers.add(handler);
      return () => void this.exitHandlers.delete(handler);
    };
    return { ...buildContext(resource), signal: this.cancellation.signal, onExit };
  }
}
