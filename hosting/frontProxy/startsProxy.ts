/** Recognizes a proxy by its command if the image's name does not reveal it, as for Debian with the nginx package. */
import { readDockerfileOf } from "../compose/bases";
import type { Service } from "../compose/model";

const PROGRAMS = "nginx|openresty|angie|caddy|traefik|haproxy|envoy";
/** A command line that ends with a proxy. A single `&` before the proxy means that an application runs next to it. */
const PROXY_COMMAND = new RegExp(`(^|&&|;|\\bexec |\\s-c )\\s*(\\S*/)?(${PROGRAMS})(\\s[^&;]*)?$`);

/** Whether the compose file or the Dockerfile makes a proxy the main process of a service. */
export function startsProxy({ build, command, entrypoint }: Service): boolean {
  const dockerfile = build ? readDockerfileOf(build) : "";
  const lines = [
    entrypoint?.join(" ") ?? readInstruction(dockerfile, "ENTRYPOINT"),
    command?.join(" ") ?? readInstruction(dockerfile, "CMD"),
  ];
  // The semicolon in nginx's `daemon off;` does not separate commands.
  return lines.some((line) => PROXY_COMMAND.test(line.replace(/daemon off;|[[\]"',]/g, " ")));
}

/** The arguments of an instruction in the last stage; empty if it has none. */
function readInstruction(dockerfile: string, instruction: string): string {
  const stages = dockerfile.replace(/\\\r?\n/g, " ").split(/^[ \t]*FROM[ \t]/im);
  const matches = stages.at(-1)!.matchAll(new RegExp(`^[ \\t]*${instruction}[ \\t]+(.*)`, "gim"));
  return [...matches].at(-1)?.[1] ?? "";
}
