/** The operating system of this computer. It decides where a Docker engine comes from, and which commands help. */
import { release } from "node:os";

export type System = "Linux" | "macOS" | "WSL";

export function findSystem(): System {
  if (process.platform === "darwin") return "macOS";
  // sudo removes the variable, but the name of the kernel stays.
  return process.env.WSL_DISTRO_NAME || /microsoft/i.test(release()) ? "WSL" : "Linux";
}
