/**
 * The server side of Pulumi's provider protocol, for the `lab` provider and tools/offline/docker-provider.
 *
 * The server of Pulumi's SDK (`@pulumi/pulumi/provider`) has no detailed diffs, no outputs in previews,
 * no progress messages and no timeouts. It also keeps running when Pulumi is killed.
 */
import { setMaxListeners } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import * as grpc from "@grpc/grpc-js";
import { LogRequest } from "@pulumi/pulumi/proto/engine_pb";
import { PluginInfo } from "@pulumi/pulumi/proto/plugin_pb";
import { ResourceProviderService } from "@pulumi/pulumi/proto/provider_grpc_pb";
import * as rpc from "@pulumi/pulumi/proto/provider_pb";
import { Empty } from "google-protobuf/google/protobuf/empty_pb";
import type { Struct } from "google-protobuf/google/protobuf/struct_pb";
import { ignoreNotFound } from "../engine/connect";
import { isReviewDryRun } from "../engine/pretend";
import { asOriginal } from "../pulumi/asOriginal";
import { OFFICIAL_MARKS } from "../pulumi/internals/dockerOutputs";
import { nameArguments } from "../settings/siteArguments";
import { upgradeInputs } from "../state/upgradeState";
import { findSiteType } from "../state/userResources";
import { diffTriggers } from "./diff";
import { connectEngineLog } from "./engineLog";
import { CodedError, formatFailureCode } from "./failureCode";
import { ACTION, pack, parseUrn, SEVERITIES, toDiffResponse, unpack } from "./protocol";
import {
  markAsSecret,
  unsupported,
  type Context,
  type ProviderFunction,
  type ResourceType,
} from "./resourceType";

export interface ServerOptions {
  version: string;
  /** By type token, such as `docker:index/container:Container`. */
  resources: Record<string, ResourceType<object>>;
  /** By token, such as `lab:index:beforeNodeCreate`. */
  functions?: Record<string, ProviderFunction>;
  /**
   * Checks the plugin version that wrote the state; `version` is undefined if the state has none.
   *
   * @param settings the provider's configuration, as the program declares it
   * @returns why this plugin refuses the state, if it does
   */
  refuse?: (version: string | undefined, stack: string, settings: object) => string | undefined;
}

/** Timeout of an operation for which the program sets none. */
const DEFAULT_TIMEOUT_SECONDS = 60;

/** How long running calls may take to stop after a cancellation. Pulumi kills a plugin after 5 s. */
const STOP_DEADLINE_MS = 4000;

/** The deadline if Pulumi itself was killed. Nothing waits for the plugin then, so a rollout can finish recovering. */
const ORPHAN_DEADLINE_MS = 30_000;

const FLUSH_MS = 100;

/** A plugin that is serving Pulumi's calls. */
interface RunningPlugin {
  port: number;
  /** Cancels the running calls, waits for them to finish, and runs the `onExit` handlers, all within this time. */
  stop: (withinMs: number) => Promise<void>;
}

/** @param engine address of the Pulumi process */
async function serve(
  { version, resources, functions = {}, refuse }: ServerOptions,
  engine: string,
): Promise<RunningPlugin> {
  const sendLog = connectEngineLog(engine);
  const cancellation = new AbortController();
  setMaxListeners(0, cancellation.signal);
  const calls = new Set<Promise<unknown>>();
  const exitHandlers = new Set<() => Promise<unknown>>();
  const failureHandlers = new Set<(failedUrn: string) => Promise<string[]>>();
  const onFailure: Context["onFailure"] = (recover) => {
    failureHandlers.add(recover);
    return () => {
      failureHandlers.delete(recover);
    };
  };

  /** Wraps a function as a gRPC handler, and tracks the call until it settles. */
  const handle =
    <Request, Response>(
      work: (request: Request) => Response | Promise<Response>,
    ): grpc.handleUnaryCall<Request, Response> =>
    (call, callback) => {
      // The async wrapper turns a synchronous throw into a rejection.
      const result = (async () => work(call.request))();
      const settled = result.then(
        (response) => callback(null, response),
        (error: Error) => {
          const failure = { code: grpc.status.FAILED_PRECONDITION, details: error.message };
          // `pulumi up --debug` shows where the error comes from.
          const entry = new LogRequest().setMessage(error.stack ?? error.message);
          void sendLog(entry.setSeverity(SEVERITIES.debug)).then(() => callback(failure));
        },
      );
      calls.add(settled);
      void settled.then(() => calls.delete(settled));
    };

  /** Runs work for a resource, and waits until Pulumi has received its messages. */
  async function runForResource<Result>(
    call: Pick<Context, "urn" | "id" | "preview" | "timeoutSeconds">,
    work: (context: Context) => Result | Promise<Result>,
  ): Promise<Result> {
    // Each message waits for the one before it, or Pulumi would receive them in any order.
    let messages = Promise.resolve();
    const siteType = findSiteType(call.urn);
    const formatMessage = (text: string) => (siteType ? nameArguments(text, siteType) : text);
    const urnsWithStatus = new Set<string>();
    const logAt =
      (urn: string): Context["log"] =>
      (severity, message, ephemeral = false) => {
        urnsWithStatus.add(urn);
        const entry = new LogRequest()
          .setSeverity(SEVERITIES[severity])
          .setMessage(formatMessage(message))
          .setUrn(urn)
          .setEphemeral(ephemeral);
        messages = messages.then(() => sendLog(entry));
      };
    const log = logAt(call.urn);
    // A message without a URN belongs to the stack.
    const showHeadline = (text: string) => logAt("")("info", text, true);
    const logCode = (error: unknown) => {
      if (error instanceof CodedError) log("debug", formatFailureCode(error.code));
    };
    const onExit: Context["onExit"] = (recover) => {
      // No call is left that could fail with the error, so the error becomes a message.
      const handler = async () => {
        await recover().catch((error: Error) => {
          logCode(error);
          log("error", error.message);
        });
        await messages;
      };
      exitHandlers.add(handler);
      return () => {
        exitHandlers.delete(handler);
      };
    };
    const { name } = parseUrn(call.urn);
    const { signal } = cancellation;
    try {
      return await work({ ...call, name, signal, log, showHeadline, onExit, onFailure });
    } catch (error) {
      logCode(error);
      const lines = [(error as Error).message];
      for (const recover of failureHandlers) {
        failureHandlers.delete(recover);
        lines.push(...(await recover(call.urn)));
      }
      (error as Error).message = formatMessage(lines.join("\n"));
      throw error;
    } finally {
      // Pulumi would repeat the last message in each further line about the resource.
      for (const urn of urnsWithStatus) logAt(urn)("info", "", true);
      // Pulumi shows a message only while the call lasts.
      await messages;
    }
  }

  /** Wraps the handler of a call about one resource, and gives it the resource's type and context. */
  const handleResource = <Request extends ResourceRequest, Response>(
    work: (
      type: ResourceType<object>,
      request: Request,
      context: Context,
    ) => Response | Promise<Response>,
  ) =>
    handle((request: Request) => {
      const call = {
        urn: request.getUrn(),
        id: request.getId?.() ?? "",
        preview: request.getPreview?.() ?? false,
        timeoutSeconds: request.getTimeout?.() || DEFAULT_TIMEOUT_SECONDS,
      };
      const type = resources[parseUrn(call.urn).type] ?? UNKNOWN_TYPE;
      return runForResource(call, (context) => work(type, request, context));
    });

  /**
   * URNs of the resources that a refresh has read, until an update checks their next inputs. Meanwhile, `diff` gets the
   * stored inputs as the new ones, and their triggers name work that is done.
   */
  const refreshing = new Set<string>();

  const server = new grpc.Server({ "grpc.max_receive_message_length": -1 });
  server.addService(ResourceProviderService, {
    getPluginInfo: handle(() => new PluginInfo().setVersion(version)),
    // Without `acceptSecrets`, Pulumi itself unwraps secrets and marks them again in the responses.
    configure: handle((request: rpc.ConfigureRequest) => {
      const settings = (unpack(request.getArgs()) ?? {}) as { version?: string };
      const refusal = refuse?.(settings.version, parseUrn(request.getUrn() ?? "").stack, settings);
      if (refusal !== undefined) throw new Error(refusal);
      return new rpc.ConfigureResponse().setSupportspreview(true);
    }),
    invoke: handle(async (request: rpc.InvokeRequest) => {
      const token = request.getTok();
      if (!Object.hasOwn(functions, token)) throw unsupported(`the function ${token}`);
      const args = asOriginal(unpack(request.getArgs()) ?? {});
      const { urn = "", timeoutSeconds = DEFAULT_TIMEOUT_SECONDS } = args as Partial<Context>;
      const call = { urn, id: "", preview: false, timeoutSeconds };
      const result = await runForResource(call, async (context) => {
        try {
          return await functions[token](args as never, context);
        } catch (error) {
          // Ctrl-C ends the program that has called the function, so that program cannot show the error.
          if (context.signal.aborted) context.log("error", (error as Error).message);
          throw error;
        }
      });
      return new rpc.InvokeResponse().setReturn(pack(result ?? {}));
    }),
    cancel: handle(() => {
      cancellation.abort(new Error("cancelled"));
      return new Empty();
    }),

    check: handleResource(async (type, request: rpc.CheckRequest, { name, urn }) => {
      refreshing.delete(urn);
      // With `ignoreChanges`, the new inputs are the stored ones.
      const news = upgradeStored(request, unpack(request.getNews()));
      const inputs = (await type.check?.(news, unpack(request.getOlds()), name)) ?? news;
      const action = type.bookkeeping && { [ACTION]: type.bookkeeping.action };
      return new rpc.CheckResponse().setInputs(pack({ ...inputs, ...action }));
    }),

    // Pulumi also calls `diff` for resources that the program no longer declares.
    diff: handleResource(async (type, request: rpc.DiffRequest, { id, urn }) => {
      const olds = upgradeStored(request, unpack(request.getOldInputs()));
      const news = asOriginal(unpack(request.getNews()) ?? {});
      const outputs = unpack(request.getOlds());
      const changes = await type.diff?.(olds, news, id, outputs);
      const triggered = refreshing.has(urn) ? {} : diffTriggers(type, news);
      return toDiffResponse({ ...changes, ...triggered }, type.bookkeeping?.inputs);
    }),

    create: handleResource(async (type, request: rpc.CreateRequest, context) => {
      const { id = context.name, ...state } = await createOrUpdate(
        type,
        request.getProperties(),
        context,
      );
      return new rpc.CreateResponse().setId(context.preview ? "" : id).setProperties(pack(state));
    }),

    read: handleResource(async (type, request: rpc.ReadRequest, context) => {
      refreshing.add(context.urn);
      const state = unpack(request.getProperties());
      const inputs = unpack(request.getInputs());
      // An import has no inputs, but neither have some `lab:` resources, which nobody imports.
      const isImport = !inputs && !parseUrn(context.urn).type.startsWith("lab:");
      if (isImport) throw unsupported(`the import of ${context.id}`);
      const actual = type.read ? await type.read(inputs ?? {}, context).catch(ignoreNotFound) : {};
      if (actual === undefined) return new rpc.ReadResponse();
      const { outputs, ...changed } = actual as { outputs?: object };
      // The official Docker provider's bookkeeping would be stale in a changed state.
      const kept = Object.entries(state ?? {}).filter(([key]) => !OFFICIAL_MARKS.includes(key));
      const refreshed = { ...Object.fromEntries(kept), ...outputs, ...changed };
      const response = new rpc.ReadResponse().setId(context.id).setProperties(pack(refreshed));
      return response.setInputs(pack({ ...inputs, ...changed }));
    }),

    update: handleResource(async (type, request: rpc.UpdateRequest, context) => {
      const stored = { ...unpack(request.getOlds()), ...unpack(request.getOldInputs()) };
      const last = upgradeStored(request, stored);
      const state = await createOrUpdate(type, request.getNews(), context, last);
      return new rpc.UpdateResponse().setProperties(pack({ ...state, id: undefined }));
    }),

    delete: handleResource(async (type, request: rpc.DeleteRequest, context) => {
      if (isReviewDryRun) return new Empty();
      await type.delete?.(unpack(request.getProperties()) ?? {}, context).catch(ignoreNotFound);
      return new Empty();
    }),
  });
  const finish = async () => {
    if (calls.size > 0) {
      await Promise.all(calls);
      // The last responses need a moment to reach Pulumi.
      await delay(FLUSH_MS);
    }
    // Reverse order, because a later handler can depend on an earlier one.
    for (const work of [...exitHandlers].reverse()) await work();
  };
  let finished: Promise<void> | undefined;
  const stop = (withinMs: number) => {
    cancellation.abort(new Error("cancelled"));
    finished ??= finish();
    return Promise.race([finished, delay(withinMs)]);
  };
  const bind = promisify(server.bindAsync.bind(server));
  const port = await bind("127.0.0.1:0", grpc.ServerCredentials.createInsecure());
  return { port, stop };
}

/** Serves a plugin to the parent Pulumi process, and exits when Pulumi does. */
export async function runPlugin(options: ServerOptions): Promise<void> {
  const { port, stop } = await serve(options, process.argv.at(-1)!);
  // Pulumi reads the port from the first line.
  console.log(String(port));
  const exitWithin = (withinMs: number) => () => {
    void stop(withinMs).then(() => process.exit());
  };
  process.on("SIGINT", exitWithin(STOP_DEADLINE_MS));
  process.on("SIGTERM", exitWithin(STOP_DEADLINE_MS));
  // When Pulumi is killed, the only sign is that stdin closes.
  process.stdin.on("end", exitWithin(ORPHAN_DEADLINE_MS));
  process.stdin.on("error", exitWithin(ORPHAN_DEADLINE_MS));
  process.stdin.resume();
}

/** Converts inputs that an earlier release may have stored. */
function upgradeStored(request: ResourceRequest, inputs: object = {}): object {
  return upgradeInputs(parseUrn(request.getUrn()).type, inputs);
}

/** Handles resources in the state whose type exists only in other versions of the plugin. */
const UNKNOWN_TYPE: ResourceType<object> = {
  check() {
    throw unsupported("this type of resource");
  },
  async delete(_last, { id, log }) {
    log("info", `removed ${id} only from the state, because its type is unknown`);
  },
};

/**
 * Creates or updates a resource. In a preview, Pulumi treats missing outputs as unknown.
 *
 * @returns its state
 */
async function createOrUpdate(
  type: ResourceType<object>,
  properties: Struct | undefined,
  context: Context,
  last?: object,
): Promise<{ id?: string }> {
  const news = asOriginal(unpack(properties) ?? {});
  const known = await type.begin?.(news, context, last);
  if (context.preview) return { ...news, ...known };
  if (isReviewDryRun) return { ...news, ...DRY_RUN_OUTPUTS, ...known };
  return { ...news, ...known, ...(await type.apply?.(news, context, last)) };
}

const NO_IMAGE = `sha256:${"0".repeat(64)}`;

/** Placeholders for the outputs that the program reads in a dry run, in which no resource exists. */
const DRY_RUN_OUTPUTS: object = {
  done: "",
  imageId: NO_IMAGE,
  labId: "review",
  repoDigest: NO_IMAGE,
  run: "",
  webImage: "",
  workerImages: {},
  gossipKey: markAsSecret(""),
};

interface ResourceRequest {
  getUrn(): string;
  getId?(): string;
  getPreview?(): boolean;
  getTimeout?(): number;
}
