/** Reads where Traefik sends visitors, and what else it does: from its flags, variables and files, and from labels. */
import { resolve } from "node:path/posix";
import type { ComposeModel } from "../../compose/model";
import { listCommandLines } from "../dockerfile";
import type { ProxyFiles, ProxyLine } from "../files";
import { unreadableAt, type Finding, type Reading } from "./directives";
import { formatLabels, listLabelled } from "./labels";
import { readLines, splitLines, type Grammar } from "./lines";

const TRAEFIK_FILES = /\.(ya?ml|toml)$/;

const TRAEFIK: Grammar = {
  upstream: /\burl["']?\s*[:=]\s*["']?([^\s"']+)/,
  name: /\bHost\(`([^`]+)/,
  present: [
    [/^(traefik\.|\[)?tcp[.:\]]|\bscheme=(?!http$)|\bplugins?[.:\]]/i, "unknown"],
    [/^(--|traefik_|\[)providers[._](?!docker|file|providers)/i, "unknown"],
    [/^errors:|\.errors[.\]]/i, "page"],
    [/\bbasicauth\b/i, "password"],
    [/loadbalancer\.healthcheck|^healthCheck:/i, "checkOfPage"],
    [/loadbalancer\.healthcheck|^healthCheck:/i, "checkOfLogin"],
    [/passhostheader\W+false/i, "host"],
    [/(strip|add)prefix|replacepath/i, "path"],
  ],
  absent: [],
};

/** The flags and labels whose job the balancer does too. */
const REPLACEABLE = [
  /^(traefik|--(api|ping|accesslog|log|providers\.docker)(=true)?)$/i,
  /^--(api\.\w+|log\.\w+|global\.\w+|providers\.docker\.(exposedbydefault|network|endpoint|watch))=/i,
  /^--entrypoints\.[\w-]+\.address=:(?!443)\d+$/i,
  /^traefik\.(enable|docker\.network)=/,
  /^traefik\.http\.routers\.[\w-]+\.rule=(Host\(`[\w.-]+`\)|PathPrefix\(`\/`\))$/i,
  /^traefik\.http\.routers\.[\w-]+\.(entrypoints|service)=[\w-]+$/i,
  /^traefik\.http\.services\.[\w-]+\.loadbalancer\.server\.port=\d+$/i,
];

const FORWARDED =
  "for host method port prefix proto server tls-client-cert tls-client-cert-info uri";
const HEADERS = {
  overwrites: [...FORWARDED.split(" ").map((name) => `x-forwarded-${name}`), "x-real-ip"],
  appendsAddress: true,
};

export function readTraefik(files: ProxyFiles, model: ComposeModel, name: string): Reading {
  const service = model.services[name];
  const flags = listCommandLines(service).flatMap((line) => line.split(/\s+/).filter(Boolean));
  const variables = Object.entries(service.environment ?? {})
    .filter(([key]) => key.startsWith("TRAEFIK_"))
    .map(([key, value]) => `${key}=${value}`);
  const options = [...flags, ...variables].map((text) => ({ place: name, text }));
  const settings = [...options, ...splitLines(files, TRAEFIK_FILES)];
  const labels = Object.entries(model.services).flatMap(([place, other]) =>
    formatLabels(other)
      .filter((text) => text.startsWith("traefik."))
      .map((text) => ({ place, text })),
  );

  const findings = [
    ...listLabelled(model, name),
    ...checkProviders(settings, files, name),
    ...readLines([...settings, ...labels], TRAEFIK, name),
  ];
  const isExtra = ({ text }: ProxyLine) => !REPLACEABLE.some((pattern) => pattern.test(text));
  const extras = [...options, ...labels].filter(isExtra);
  return { findings, replacement: { extras, headers: HEADERS } };
}

/** Checks that the project shows every source of Traefik's routes. */
function checkProviders(settings: ProxyLine[], files: ProxyFiles, name: string): Finding[] {
  const has = (pattern: RegExp) => settings.some(({ text }) => pattern.test(text));
  if (!has(/providers|^--docker|^\[docker/i)) return [unreadableAt(name, "it names no provider")];

  const findings: Finding[] = [];
  const read = files.list(TRAEFIK_FILES);
  for (const { place, text } of settings) {
    const [, path] = /(?:filename|directory)["']?\s*[:=]\s*["']?([^\s"',}]+)/i.exec(text) ?? [];
    if (path && !read.some((file) => `${file}/`.startsWith(`${resolve("/", path)}/`))) {
      findings.push(unreadableAt(place, "the files of its file provider are not in the project"));
    }
  }
  const hasDocker = has(/providers[._]docker|^(--|\[)?docker\b/i);
  if (hasDocker && !has(/exposedbydefault\W+false/i)) {
    const what =
      "leads to every container, unless it gets --providers.docker.exposedByDefault=false";
    findings.push({ kind: "bypass", place: name, what });
  }
  return findings;
}
