/** The interface of a resource type, for the `lab` provider and the fallback Docker provider. */
import { SWITCH_TO_OFFICIAL } from "../state/dockerProvider";
import { SIGNATURE_KEY } from "../state/stackExport";
import type { Changes, SEVERITIES } from "./protocol";

export type { Changes, DiffKind } from "./protocol";

/** The error for something that only the official Docker provider can do. */
export const unsupported = (what: string): Error =>
  new Error(`the fallback Docker provider does not support ${what}; ${SWITCH_TO_OFFICIAL}`);

/** Pulumi's placeholder for a value that only the update will know. */
export const UNKNOWN = "04da6b54-80e4-46f7-96ec-b56ff0331ba9";

/** Whether a value is not known yet. In a preview, inputs can contain such values at any depth. */
export function isUnknown(value: unknown): boolean {
  return value === UNKNOWN;
}

/** Marks a part of the state as a secret. Values of secret inputs are marked automatically. */
export function markAsSecret(value: unknown): object {
  return { [SIGNATURE_KEY]: "1b47061264138c4ac30d75fd1eb44270", value };
}

/** Information about the current call from Pulumi. */
export interface Context {
  urn: string;
  /** The resource's name in the program. */
  name: string;
  /** Empty until the resource exists. */
  id: string;
  preview: boolean;
  /** The program's `customTimeouts` for this operation. */
  timeoutSeconds: number;
  /** Aborted when the user cancels, and when Pulumi exits. */
  signal: AbortSignal;
  /** Shows a message at the resource; an ephemeral message appears only in its status column. */
  log: (severity: keyof typeof SEVERITIES, message: string, ephemeral?: boolean) => void;
  /**
   * Shows a few words in the stack's row until the call ends. In the resource's row, a message follows the list of
   * changed inputs, which already fills a terminal of 100 columns.
   */
  showHeadline: (text: string) => void;
  /**
   * Registers a handler that runs when Pulumi exits or is killed. Its error is shown at the resource.
   *
   * @returns a function that unregisters it
   */
  onExit: (work: () => Promise<unknown>) => () => void;
  /**
   * Registers a handler that runs once, when this call or a later one for any resource fails or is cancelled. Pulumi
   * waits for it, and shows the lines that it returns below the error.
   *
   * @returns a function that unregisters it
   */
  onFailure: (recover: (failedUrn: string) => Promise<string[]>) => () => void;
}

/** Options for lib/engine/lifecycle.ts that show a failed hook as a warning of the resource. */
export const toWarnOptions = ({ log }: Pick<Context, "log">) => ({
  warn: (message: string) => log("warning", message),
});

/** A function of a provider. If it works on a resource, the arguments `urn` and `timeoutSeconds` make up the context. */
export type ProviderFunction<Args = never> = (
  args: Args,
  context: Context,
) => object | Promise<object | void>;

/** One resource type. Its state holds inputs and outputs, both as plain JSON without undefined properties. */
export interface ResourceType<Inputs extends object, Outputs extends object = object> {
  /**
   * Adds defaults to the program's inputs. Without this function, all inputs are valid.
   *
   * @param olds the previous inputs, if any
   * @param name the resource's name in the program
   * @throws if an input is not valid
   */
  check?(news: Inputs, olds: Inputs | undefined, name?: string): Inputs | Promise<Inputs>;
  /**
   * Finds what an update has to change. Pulumi does not show properties that begin with two underscores.
   *
   * @param olds the previous inputs
   * @param outputs the outputs of the last update; an older state can lack some
   */
  diff?(
    olds: Inputs,
    news: Inputs,
    id?: string,
    outputs?: Partial<Outputs>,
  ): Changes | Promise<Changes>;
  /**
   * Inputs that name work for one update, such as nodes to remove. Unless it is absent or an empty list, each of them
   * causes an update, even if the previous update had the same value.
   */
  triggers?: readonly string[];
  /**
   * Inputs whose values mean nothing to a reader, such as digests and ids. A preview leaves them out of a diff, and shows
   * `action` if nothing else is left.
   */
  bookkeeping?: { inputs: readonly string[]; action: string };
  /**
   * Runs before each create or update, also in a preview.
   *
   * @param last as for `apply`
   * @returns the outputs that are known already
   */
  begin?(
    news: Inputs,
    context: Context,
    last?: Inputs & Outputs,
  ): Partial<Outputs> | void | Promise<Partial<Outputs>>;
  /**
   * Creates or updates the resource. A preview does not call it.
   *
   * The call occupies one of Pulumi's workers. It may wait only for what its resource depends on, because any other
   * resource may need this worker, or may have failed.
   *
   * @param last the state, merged with the previous inputs, which can change without an update; undefined on creation
   * @returns the outputs, and `id` for a new resource whose id is not its name
   */
  apply?(
    news: Inputs,
    context: Context,
    last?: Inputs & Outputs,
  ): Promise<(Outputs & { id?: string }) | void>;
  /**
   * Refreshes the resource. Returns the inputs whose actual values differ, and under `outputs` the values that only the
   * state holds. By default, nothing differs. If the resource is gone, returns undefined or throws Docker's error 404.
   */
  read?(
    inputs: Inputs,
    context: Context,
  ): Promise<Partial<Inputs & Outputs> | { outputs: object } | undefined>;
  /** Not needed if there is nothing to remove. */
  delete?(last: Inputs & Outputs, context: Context): Promise<void>;
}
