/** This computer's operating system, which decides how Docker is installed and which commands the hints name. */
import { release } from "node:os";

export type System = "Linux" | "macOS" | "WSL";

export function findSystem(): System {
  if (process.platform === "darwin") return "macOS";
  // sudo removes the variable, so the kernel's release name is checked too.
  return process.env.WSL_DISTRO_NAME || /microsoft/i.test(release()) ? "WSL" : "Linux";
}
