/** Markers for the values that must stay secret, and a search for them. */
import { readdirSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import { KEYS, type Key } from "../../../lib/settings/labConfig";
import { SETTINGS } from "../../../lib/settings/settings";
import { createTestCertificate } from "./certificate";
import type { LabCheckout } from "../lab/checkout";

/** The settings that are always secret. A new one gets a marker without a change of the tests. */
export const SECRET_KEYS: Key[] = KEYS.filter((key) => SETTINGS[key].isSecret);

const CERTIFICATE = createTestCertificate();

/** The text that stands for a secret. For the certificate, it is a line of the private key. */
export function markerOf(name: string): string {
  if (name !== "tlsCertificate") return `marker-${name}-7f3a`;
  return CERTIFICATE.split("PRIVATE KEY-----\n")[1].split("\n")[2];
}

/** A valid value of a setting that contains its marker. */
export function markSetting(key: Key): string | Record<string, string> {
  if (key === "tlsCertificate") return CERTIFICATE;
  // An alert would not leave the balancer's container.
  if (key === "alertUrl") return `http://127.0.0.1:1/${markerOf(key)}`;
  return SETTINGS[key].type === "object" ? { MARKED: markerOf(key) } : markerOf(key);
}

/** A text as it is, and in base64 at each of the three positions that it can have in a longer text. */
function listEncodings(text: string): string[] {
  const encodings = [0, 1, 2].map((offset) => {
    const encoded = Buffer.from(" ".repeat(offset) + text).toString("base64");
    // The first and the last group also depend on the neighbouring characters.
    return encoded.slice(4, -4);
  });
  return [text, ...encodings];
}

/** The names whose markers a text contains. */
export const findMarkers = (text: string, names: string[]): string[] =>
  names.filter((name) => listEncodings(markerOf(name)).some((part) => text.includes(part)));

/** Gives these settings of a lab their markers, with `--secret`. The lab needs a passphrase. */
export async function configureMarkers(lab: LabCheckout, keys: Key[]): Promise<void> {
  const options = keys.flatMap((key) => {
    const value = markSetting(key);
    return [
      "--secret",
      typeof value === "string" ? `${key}=${value}` : `${key}.MARKED=${value.MARKED}`,
    ];
  });
  await lab.succeed("config", "set-all", "--path", ...options, "--stack", lab.stack);
}

/** The files of a lab's backend that contain one of these markers, such as `stacks/PROJECT/STACK.json`. */
export function listFilesWithMarkers(lab: LabCheckout, names: string[]): string[] {
  const backend = join(lab.folder, ".pulumi-state/.pulumi");
  return readdirSync(backend, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ name, parentPath }) => join(parentPath, name))
    .filter((file) => findMarkers(readFileSync(file, "utf8"), names).length > 0)
    .map((file) => relative(backend, file))
    .sort();
}

/** A compose file with a marker in each place that can hold a secret. The variables come from {@link COMPOSE_ENV}. */
export const COMPOSE_FILE = `services:
  web:
    build: { context: ., args: { TOKEN: ${markerOf("buildArgument")} } }
    ports: ["8000"]
    command: [serve, ${markerOf("command")}]
    environment: { PASSWORD: ${markerOf("environment")}, FROM_FILE: "\${VARIABLE}" }
    labels: { login: ${markerOf("label")} }
    healthcheck: { test: [CMD, check, ${markerOf("healthcheck")}] }
    secrets: [token]
    configs: [login]
    depends_on: [db]
  api:
    build: .
    expose: ["9000"]
    environment: { PASSWORD: ${markerOf("routedEnvironment")} }
  db:
    image: db
    environment: { PASSWORD: ${markerOf("databaseEnvironment")} }
    secrets: [token]
    configs: [login]
    volumes: ["data:/data"]
  worker:
    image: worker
    environment: { PASSWORD: ${markerOf("workerEnvironment")} }
    depends_on: [web, api]
secrets:
  token: { environment: TOKEN }
configs:
  login: { content: ${markerOf("config")} }
volumes:
  data: { driver_opts: { type: cifs, o: "password=${markerOf("volumeOption")}" } }
`;
export const COMPOSE_ENV = `VARIABLE=${markerOf("variable")}\nTOKEN=${markerOf("composeSecret")}\n`;

/** The names of the markers in these two files. */
export const COMPOSE_MARKERS: string[] = [
  ...(COMPOSE_FILE + COMPOSE_ENV).matchAll(/marker-(\w+)/g),
].map(([, name]) => name);
