import { spawnSync } from "node:child_process";

/** On a Windows drive, git ignores the modes on the disk, and commits each new script as not executable. */
export function listFileModeWarnings(scripts: string[]): string[] {
  const args = ["config", "--type=bool", "core.fileMode"];
  if (spawnSync("git", args, { encoding: "utf8" }).stdout !== "false\n") return [];
  return [
    "git ignores file modes here (core.fileMode), so the scripts would not run in a clone. Before you commit, run:\n" +
      `  git add --chmod=+x ${scripts.join(" ")}`,
  ];
}
