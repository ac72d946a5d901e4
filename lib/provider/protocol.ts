/** Translates between plain objects and the messages of Pulumi's provider protocol. */
import { LogSeverity } from "@pulumi/pulumi/proto/engine_pb";
import * as rpc from "@pulumi/pulumi/proto/provider_pb";
import { type JavaScriptValue, Struct } from "google-protobuf/google/protobuf/struct_pb";

export type DiffKind =
  "add" | "add-replace" | "update" | "update-replace" | "delete" | "delete-replace";

/** The changed properties by path, such as `versions.s1`. */
export type Changes = Record<string, DiffKind>;

/** The input that says what an update of a resource does; see `bookkeeping` of ResourceType. */
export const ACTION = "action";

/** `urn:pulumi:stack::project::parent$type::name`; a name may contain `::`. */
export function parseUrn(urn: string): { stack: string; type: string; name: string } {
  const [stack, , types = "", ...name] = urn.split("::");
  return {
    stack: stack.slice(stack.lastIndexOf(":") + 1),
    type: types.slice(types.lastIndexOf("$") + 1),
    name: name.join("::"),
  };
}

export const SEVERITIES = {
  debug: LogSeverity.DEBUG,
  info: LogSeverity.INFO,
  warning: LogSeverity.WARNING,
  error: LogSeverity.ERROR,
};

const KINDS: Record<DiffKind, rpc.PropertyDiff.Kind> = {
  add: rpc.PropertyDiff.Kind.ADD,
  "add-replace": rpc.PropertyDiff.Kind.ADD_REPLACE,
  update: rpc.PropertyDiff.Kind.UPDATE,
  "update-replace": rpc.PropertyDiff.Kind.UPDATE_REPLACE,
  delete: rpc.PropertyDiff.Kind.DELETE,
  "delete-replace": rpc.PropertyDiff.Kind.DELETE_REPLACE,
};

/**
 * Leaves out the properties that begin with two underscores, which Pulumi does not show.
 *
 * @param bookkeeping see ResourceType. The list of changed properties keeps them, for the commands that check a preview.
 */
export function toDiffResponse(changes: Changes, bookkeeping?: readonly string[]) {
  const { DIFF_SOME, DIFF_NONE } = rpc.DiffResponse.DiffChanges;
  const entries = Object.entries(changes);
  const changed = entries
    .filter(([path]) => !path.startsWith("__"))
    .map(([path, kind]) => ({ path, kind, property: path.replace(/[.[].*/, "") }));
  const shown = changed.filter(({ property }) => !bookkeeping?.includes(property));
  // Without a change to show, Pulumi would print all inputs.
  if (bookkeeping && entries.length > 0 && shown.length === 0) {
    shown.push({ path: ACTION, kind: "add", property: ACTION });
  }
  const replacing = changed.filter(({ kind }) => kind.endsWith("-replace"));
  const response = new rpc.DiffResponse()
    .setChanges(entries.length > 0 ? DIFF_SOME : DIFF_NONE)
    .setHasdetaileddiff(true)
    .setDiffsList([...new Set([...changed, ...shown].map(({ property }) => property))])
    .setReplacesList([...new Set(replacing.map(({ property }) => property))])
    // Two resources cannot have the same name, address or port at the same time.
    .setDeletebeforereplace(true);
  for (const { path, kind } of shown) {
    response.getDetaileddiffMap().set(path, new rpc.PropertyDiff().setKind(KINDS[kind]));
  }
  return response;
}

/** The protocol has no undefined; JSON leaves such properties out. */
export function pack(value: object): Struct {
  return Struct.fromJavaScript(
    JSON.parse(JSON.stringify(value)) as Record<string, JavaScriptValue>,
  );
}

/** Pulumi sends either an empty struct or no struct for an absent value. */
export function unpack(struct: Struct | undefined): object | undefined {
  const isEmpty = struct === undefined || struct.getFieldsMap().getLength() === 0;
  return isEmpty ? undefined : struct.toJavaScript();
}
