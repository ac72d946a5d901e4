/** The official Docker provider sends the output of a build only as status messages, and its error has none of it. */
import { stripVTControlCharacters } from "node:util";
import type { DiagnosticEvent } from "@pulumi/pulumi/automation";
import { toPlainText } from "./events";

const BUILD_FAILED = "error reading build output";
const MAX_LINES = 20;

/** A step has started or ended. Its name is dropped too, because it has the values of the build arguments. */
const STEP_RECORD = /^digest: sha256:\w+\n.*(\nerror: .*)?/gm;

/** Keeps the last lines of each build in an update. */
export class BuildOutput {
  /** By the URN of the image. */
  private readonly lines = new Map<string, string[]>();

  record({ ephemeral, message, urn = "" }: DiagnosticEvent): void {
    if (!ephemeral || !urn.includes("docker:index/image:Image::")) return;
    const text = stripVTControlCharacters(toPlainText(message)).replace(STEP_RECORD, "");
    const added = text.split(/[\r\n]/).filter((line) => line.trim() !== "");
    const lines = [...(this.lines.get(urn) ?? []), ...added];
    this.lines.set(urn, lines.slice(-MAX_LINES));
  }

  /** The text of an error. That of a failed build also gets the image's name and its last lines. */
  formatError({ message, urn = "" }: DiagnosticEvent): string {
    const error = toPlainText(message);
    const lines = this.lines.get(urn);
    if (!lines || !error.includes(BUILD_FAILED)) return error;
    const title = `build of image ${urn.split("::").at(-1)} failed. Its last lines:`;
    return [title, ...lines.map((line) => `  ${line}`), error].join("\n");
  }
}
