/** A stack's settings for a review, which has no passphrase. */
import { createHash } from "node:crypto";
import { existsSync, writeFileSync } from "node:fs";
import { relative, resolve } from "node:path";
import type { Key } from "../../lib/settings/labConfig";
import { PUBLIC_SALT } from "../../lib/settings/passphrase";
import { readProjectFile, readStackFile } from "../../lib/settings/pulumiFiles";
import { SETTINGS } from "../../lib/settings/settings";
import { project, settingsOf } from "../setup/paths";
import type { Copy } from "./copy";
import { createSelfSigned } from "./selfSigned";

export interface ReviewSettings {
  /** For `pulumi config set-all --json`. */
  values: Record<string, { value: string; secret: boolean }>;
  /** The value of `app`; empty if there is none. */
  app: string;
  /** What a review cannot examine, each with a text that changes when it does. */
  unknown: Record<string, string>;
}

/** The settings that name a file or a folder. */
const PATH_KEYS = ["app", "haproxyLines"];

/** A key in a namespace that neither Pulumi nor the Docker provider reads. */
const USER_KEY = /^(?!docker:|pulumi:).+:/;

/** Reads the settings with stand-ins for the secrets, and empties the stack's file, which Pulumi could not decrypt. */
export function takeSettings(stack: string, { root, cwd }: Copy): ReviewSettings {
  const { config = {}, environment } = readStackFile(stack, cwd);
  writeFileSync(settingsOf(stack, cwd), `encryptionsalt: ${PUBLIC_SALT}\n`);
  const settings: ReviewSettings = { values: {}, app: readProjectApp(cwd), unknown: {} };
  if (environment) settings.unknown["the stack's ESC environment"] = JSON.stringify(environment);

  const namespace = `${readProjectFile(cwd).name}:`;
  for (const [fullKey, stored] of Object.entries(config)) {
    const key = fullKey.startsWith(namespace) ? fullKey.slice(namespace.length) : fullKey;
    const json = JSON.stringify(stored, replaceCiphertext);
    const secret = json !== JSON.stringify(stored);
    let value = json.startsWith('"') ? (JSON.parse(json) as string) : json;
    if (secret && !SETTINGS[key as Key]?.isSecret && key !== "appEnv") {
      // Unlike a password, this value decides what the site consists of.
      settings.unknown[`the encrypted setting ${key}`] = value;
      // A program may require a key that a user has added, so that one gets a stand-in.
      if (!USER_KEY.test(key)) continue;
    }
    if (secret) value = buildStandIn(key, value);
    if (PATH_KEYS.includes(key) && value !== "") {
      const path = resolve(cwd, value);
      if (!existsSync(path) || relative(root, path).startsWith("..")) {
        settings.unknown[`changes within ${value}, which is not in this repository`] = "";
        value = resolve(project, value);
      }
    }
    if (key === "app") settings.app = value;
    settings.values[fullKey] = { value, secret };
  }
  return settings;
}

/** The value of `app` in Pulumi.yaml, which applies to every stack that does not set the key. */
function readProjectApp(cwd: string): string {
  const app = readProjectFile(cwd).config?.app;
  return typeof app === "string" ? app : "";
}

/** Replaces each encrypted value with a digest of its ciphertext, so that a changed secret is a change. */
function replaceCiphertext(_: string, value: unknown): unknown {
  if (typeof value !== "object" || value === null || !("secure" in value)) return value;
  return createHash("sha256").update(String(value.secure)).digest("hex").slice(0, 16);
}

/** By digest, so that both versions get the same certificate for the same secret. */
const certificates = new Map<string, string>();

/** A valid value for a secret setting. */
function buildStandIn(key: string, digest: string): string {
  // The top-level domain never resolves.
  if (key === "alertUrl") return `https://review.invalid/${digest}`;
  // The type is not known. Digits are a text, a number and JSON.
  if (USER_KEY.test(key) && /^\w+$/.test(digest)) return BigInt(`0x${digest}`).toString();
  if (key !== "tlsCertificate") return digest;
  if (!certificates.has(digest)) certificates.set(digest, createCertificate());
  return certificates.get(digest)!;
}

function createCertificate(): string {
  try {
    return createSelfSigned("review.invalid", 365);
  } catch (cause) {
    const message = "tlsCertificate: a review needs openssl to create a stand-in; install it";
    throw new Error(message, { cause });
  }
}
