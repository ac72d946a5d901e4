/** Reads what a Dockerfile reveals about a proxy. */
import { relative, resolve } from "node:path";
import { readDockerfileOf } from "../compose/bases";
import type { Service } from "../compose/model";

export interface Instruction {
  place: string;
  /** In upper case, such as `COPY`. */
  name: string;
  args: string;
}

/** The instructions that make a service's image: those of its final stage, and of the stages on which that is based. */
export function listInstructions({ build }: Service): Instruction[] {
  if (!build) return [];
  const file = relative("", resolve(build.context, build.dockerfile ?? "Dockerfile"));
  const text = readDockerfileOf(build);
  const stages = new Map<string, Instruction[]>();
  let stage: Instruction[] = [];
  for (const match of text.matchAll(/^[ \t]*([a-z]+)[ \t]+((?:\\\r?\n|.)*)/gim)) {
    const name = match[1].toUpperCase();
    const args = match[2].replace(/\\\r?\n/g, " ").trim();
    if (name === "FROM") {
      const [base, , alias = ""] = args.replace(/--\S+\s+/g, "").split(/\s+/);
      stage = [...(stages.get(base) ?? [])];
      stages.set(alias, stage);
    }
    stage.push({ place: `${file}:${text.slice(0, match.index).split("\n").length}`, name, args });
  }
  return (build.target && stages.get(build.target)) || stage;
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
