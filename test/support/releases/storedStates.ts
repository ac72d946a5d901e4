/** Writes and reads the exported states in test/states. */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import type { RecordedResource } from "../../../lib/state/stackState";

const FOLDER = join(__dirname, "../../states");

/** Such as `4f30ce2-shop`: the release and the kind of site. */
export const STORED_STATES = readdirSync(FOLDER)
  .filter((file) => file.endsWith(".json"))
  .map((file) => basename(file, ".json"));

export interface ExportedResource extends RecordedResource {
  inputs?: object;
}

interface Exported {
  deployment: { resources: ExportedResource[] };
}

/** A gossip key is 32 bytes in base64. */
const GOSSIP_KEY = /(?<=["=])[\w+/]{43}=(?=\\*")/g;

/** @param exported the output of `pulumi stack export --show-secrets` */
export function writeStoredState(name: string, exported: string): void {
  const withoutKey = exported.replace(GOSSIP_KEY, Buffer.alloc(32).toString("base64"));
  // One line for each resource keeps the file small.
  const text = JSON.stringify(JSON.parse(withoutKey), shorten).replaceAll('{"urn":', '\n{"urn":');
  writeFileSync(join(FOLDER, `${name}.json`), `${text}\n`);
}

function shorten(key: string, value: unknown): unknown {
  // These fields contain paths of the recording machine.
  if (key === "sourcePosition" || key === "stackTrace") return undefined;
  // The template of haproxy.cfg would be half of the file, and is only ever compared.
  if (key === "template") return "(omitted)";
  return value;
}

/** The resources of a state, with the secrets unwrapped as for a provider. */
export function readStoredState(name: string): ExportedResource[] {
  const text = readFileSync(join(FOLDER, `${name}.json`), "utf8");
  return (JSON.parse(text, unwrapSecret) as Exported).deployment.resources;
}

function unwrapSecret(_key: string, value: unknown): unknown {
  const { plaintext } = (value ?? {}) as { plaintext?: string };
  return plaintext === undefined ? value : JSON.parse(plaintext, unwrapSecret);
}
