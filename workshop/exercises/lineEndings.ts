import { readdirSync, readFileSync, statSync } from "node:fs";
import { join, relative } from "node:path";
import { NotYet } from "./notYet";

/** Only scripts count, because Docker, Compose and HAProxy accept both line endings in their files. */
function isWindowsScript(file: string): boolean {
  // Nothing runs an editor's backup, and Node.js accepts both line endings too.
  if (/(~|\.bak|\.orig|\.[cm]?js)$/.test(file)) return false;
  if (!statSync(file, { throwIfNoEntry: false })?.isFile()) return false;
  const text = readFileSync(file, "utf8");
  return (text.startsWith("#!") || /(\.sh|\/run)$/.test(file)) && text.includes("\r\n");
}

/**
 * Linux takes a carriage return for a part of the interpreter's name, and reports only "No such file or directory".
 *
 * @throws NotYet with the command that converts the scripts in the folder
 */
export function requireUnixScripts(folder: string): void {
  const scripts = readdirSync(folder, { recursive: true, encoding: "utf8" })
    .map((name) => join(folder, name))
    .filter(isWindowsScript);
  if (scripts.length === 0) return;
  const paths = scripts.map((file) => `"${relative(".", file)}"`);
  throw new NotYet(
    "Linux cannot run scripts with Windows line endings (CRLF). Set your editor to LF, and convert them:\n" +
      `perl -pi -e 's/\\r$//' ${paths.join(" ")}`,
  );
}
