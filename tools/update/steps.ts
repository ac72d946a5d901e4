/** Decides which steps of an update result from newer images. */
import { isDeepStrictEqual } from "node:util";
import { changesOnly, keepsDeclaration, type PreviewStep } from "../stack/limitedUpdate";

export function isImageStep(step: PreviewStep): boolean {
  switch (step.type) {
    case "ComposeServices":
      return changesOnly(step, "outdated");
    case "ComposeRelease":
      return changesOnly(step);
    case "RollingStep":
      return changesOnly(step, "versions");
    case "ComposeNode":
      // Nodes also restart after a dependency with `restart: true`.
      return changesOnly(step, "service.image", "restarts");
    case "ComposeRelay":
      // The relay forwards the ports that the image exposes.
      return changesOnly(step, "configs");
    case "SpareNodes":
      return changesOnly(step, "left");
    case "HaproxyConfig":
      // After a refresh, the state holds the balancer's file and runtime differences from that time.
      return (
        changesOnly(step, "backends", "text", "runtime") &&
        keepsDeclaration(step) &&
        isDeepStrictEqual(
          { ...step.declarations?.[0], template: "" },
          { ...step.declarations?.[1], template: "" },
        )
      );
    case "Release":
      return changesOnly(step, "image");
    default:
      return false;
  }
}
