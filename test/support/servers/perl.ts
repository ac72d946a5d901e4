/** The servers and clients in this folder use only modules of perl-base, so they run in Debian's base image. */
import { readFileSync } from "node:fs";
import { join } from "node:path";

type Script = "caller.pl" | "files.pl" | "http.pl" | "send.pl" | "shop.pl" | "slowNode.pl";

export const readScript = (script: Script): string => readFileSync(join(__dirname, script), "utf8");

/** The command contains the script's text, so a container needs neither a build nor a bind mount. */
export function buildPerlCommand(script: Script, ...args: string[]): string[] {
  return ["perl", "-e", readScript(script), "--", ...args];
}

/** Like {@link buildPerlCommand}, for a compose file, where a single $ starts a variable. */
export function buildServiceCommand(script: Script, ...args: string[]): string[] {
  return buildPerlCommand(script, ...args).map((word) => word.replaceAll("$", () => "$$"));
}
