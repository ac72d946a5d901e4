import { readFileSync } from "node:fs";
import { ifAccessible } from "./errors";

/** Whether a process with this id runs on this machine. */
export function isProcessRunning(pid: number): boolean {
  try {
    // A killed process stays a zombie until its parent reaps it, which can take long in a container.
    const status = ifAccessible(() => readFileSync(`/proc/${pid}/status`, "utf8")) ?? "";
    return !/^State:\s+Z/m.test(status) && process.kill(pid, 0);
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === "EPERM";
  }
}
