/** Reads what a Dockerfile reveals about a proxy. */
import { relative, resolve } from "node:path";
import {
  findStage,
  parseDockerfile,
  type Instruction,
  type Stage,
} from "../../lib/engine/dockerfile";
import { readDockerfileOf } from "../compose/bases";
import type { Service } from "../compose/model";

export interface PlacedInstruction extends Instruction {
  /** Such as `proxy/Dockerfile:3`. */
  place: string;
}

/** The stage that becomes a service's image; undefined for a prebuilt image. */
export function findFinalStage({ build }: Service): Stage | undefined {
  if (!build) return undefined;
  const { stages } = parseDockerfile(readDockerfileOf(build));
  const target = build.target ? findStage(stages, build.target) : undefined;
  return target ?? stages.at(-1);
}

/** The instructions that make a service's image: those of its final stage, and of the stages on which that is based. */
export function listInstructions(service: Service): PlacedInstruction[] {
  const { build } = service;
  if (!build) return [];
  const file = relative("", resolve(build.context, build.dockerfile ?? "Dockerfile"));
  const instructions = findFinalStage(service)?.instructions ?? [];
  return instructions.map((instruction) => ({
    ...instruction,
    place: `${file}:${instruction.line}`,
  }));
}

/** The entrypoint and the command of a service, without quotes. Each is empty if the base image sets it. */
export function listCommandLines(service: Service): string[] {
  const instructions = listInstructions(service);
  const find = (wanted: string) => instructions.findLast(({ name }) => name === wanted)?.args ?? "";
  const lines = [
    service.entrypoint?.join(" ") ?? find("ENTRYPOINT"),
    service.command?.join(" ") ?? find("CMD"),
  ];
  // The semicolon in nginx's `daemon off;` does not separate commands.
  return lines.map((line) => line.replace(/daemon off;|[[\]"',]/g, " "));
}

const PROGRAMS = "nginx|openresty|angie|caddy|traefik|haproxy|envoy";
/** A command line that ends with a proxy. A single `&` before the proxy means that an application runs next to it. */
const PROXY_COMMAND = new RegExp(`(^|&&|;|\\bexec |\\s-c )\\s*(\\S*/)?(${PROGRAMS})(\\s[^&;]*)?$`);

/** Whether a proxy is the main process of a service, as in Debian's image with the nginx package. */
export const startsProxy = (service: Service): boolean =>
  listCommandLines(service).some((line) => PROXY_COMMAND.test(line));
