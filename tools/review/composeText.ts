/** Reads compose files as they are written. Compose's own output no longer shows variables and inactive services. */
import { readFileSync, statSync } from "node:fs";
import { legacyHookDecode } from "@exodus/bytes/encoding-lite.js";
import { parseDocument } from "yaml";
import type { Service } from "../../hosting/compose/model";

export interface ComposeText {
  path: string;
  content: { services?: Record<string, Service | null> | null };
}

/** A value that depends on a variable. */
export interface VariableUse {
  name: string;
  /** Such as `services.db.volumes`, without the positions in lists. */
  key: string;
  text: string;
}

const SECTION = /^(services|include|networks|volumes|secrets|configs)$/;

/** @returns undefined if there is no such file, or if it is no compose file */
export function readComposeText(path: string): ComposeText | undefined {
  if (!/\.ya?ml$/.test(path) || !statSync(path, { throwIfNoEntry: false })?.isFile())
    return undefined;
  const document = parseDocument(legacyHookDecode(readFileSync(path)), {
    merge: true,
    logLevel: "silent",
  });
  if (document.errors.length > 0) return undefined;
  const content = (document.toJS({ maxAliasCount: 10_000 }) ?? {}) as ComposeText["content"];
  const keys = Object.keys(content).filter((key) => !/^(x-.*|name|version|models)$/.test(key));
  return keys.length > 0 && keys.every((key) => SECTION.test(key)) ? { path, content } : undefined;
}

export function listVariableUses(value: unknown, key = ""): VariableUse[] {
  if (Array.isArray(value)) return value.flatMap((item) => listVariableUses(item, key));
  if (typeof value === "object" && value !== null) {
    return Object.entries(value).flatMap(([part, item]) =>
      listVariableUses(item, key ? `${key}.${part}` : part),
    );
  }
  // A name without a value passes a variable on.
  const passed = /\.(?:environment|args)\.(\w+)$/.exec(
    value === null ? key : `${key}.${value as string}`,
  );
  if (passed) return [{ name: passed[1], key, text: "" }];
  if (typeof value !== "string") return [];
  const references = value.replaceAll("$$", "").matchAll(/\$\{?([A-Za-z_]\w*)/g);
  return [...references].map(([, name]) => ({ name, key, text: value }));
}

/** Valid as a port, a tag and a password. */
export const STAND_IN_VALUE = "1";

/** A value for an unset variable, in the places where Compose refuses an empty one; otherwise undefined. */
export function chooseStandIn({ key, name, text }: VariableUse): string | undefined {
  const withoutDefault = String.raw`\$(${name}\b|\{${name}(:?\?[^}]*)?\})`;
  if (/\.volumes(\.source|\.target)?$/.test(key)) {
    return new RegExp(`(^|:)${withoutDefault}`).test(text) ? `/${name}` : undefined;
  }
  const isAtEnd = new RegExp(`${withoutDefault}$`).test(text);
  return isAtEnd && /\.(image|ports|expose|replicas)$/.test(key) ? STAND_IN_VALUE : undefined;
}
