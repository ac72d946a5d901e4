/** Writes and reads the exported states in test/states. */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { readHostingState, type HostingState } from "../../../hosting/state";
import { parseStackState, type RecordedResource } from "../../../lib/state/stackState";
import { buildPerlCommand } from "../servers/perl";
import type { Traits } from "../shop/shop";

const FOLDER = join(__dirname, "../../states");

/** The kinds of sites, each with the first release that had it. */
export const FIRST_RELEASES = {
  lab: "0d1d77e",
  folder: "0d1d77e",
  swarm: "0d1d77e",
  shop: "4f30ce2",
  switched: "605d0f1",
  shared: "7727e8d",
  program: "4566c3a6",
};
export type Kind = keyof typeof FIRST_RELEASES;

const SERVER = buildPerlCommand("http.pl", "--port=3000", "stored");

/** What the recorded sites consist of. */
export const SITE = {
  name: "e2e-state",
  /** Stands for each password. */
  password: "placeholder",
  dockerfile: `FROM debian:trixie-slim\nVOLUME /data\nCMD ${JSON.stringify(SERVER)}\n`,
  shop: {
    isBuilt: true,
    data: "volume",
    hasExternalVolumes: true,
    store: "started",
    worker: "after",
  } satisfies Traits,
  switched: { data: "anonymous", store: "started" } satisfies Traits,
  shared: { domain: "shop.test", sharePorts: true },
};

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

const PASSWORD_HASH = /\$2[aby]\$\d\d\$[\w./]{53}/g;

/** @param exported the output of `pulumi stack export --show-secrets` */
export function writeStoredState(name: string, exported: string): void {
  const withoutKey = exported
    .replace(GOSSIP_KEY, Buffer.alloc(32).toString("base64"))
    .replace(PASSWORD_HASH, SITE.password);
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

export const kindOf = (name: string) => name.replace(/.*-/, "") as Kind;

/** Opens a state as the program and the commands do. */
export function openStoredState(name: string): HostingState {
  const site = kindOf(name) === "program" ? SITE.name : undefined;
  return readHostingState(parseStackState(readStoredState(name), "dev", site));
}
