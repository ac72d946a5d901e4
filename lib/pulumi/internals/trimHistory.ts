import { existsSync, readdirSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";

/** How many updates of each stack stay in Pulumi's history; docs/pulumi.md tells users. */
const KEPT_UPDATES = 10;

/**
 * Removes older entries of Pulumi's history and their backups. Pulumi keeps the whole state of every update forever.
 *
 * @param folder the folder with the state
 */
export function trimHistory(folder: string, kept = KEPT_UPDATES): void {
  for (const part of ["history", "backups"]) {
    const root = join(folder, ".pulumi", part);
    const files = existsSync(root) ? readdirSync(root, { recursive: true, encoding: "utf8" }) : [];
    // Such as `shop/dev/dev-1797950399767533977.checkpoint.json`, with the time of the update.
    const timeOf = (file: string) => /[-.](\d{19})\.[a-z.]+$/.exec(file)?.[1];
    for (const stack of new Set(files.filter(timeOf).map(dirname))) {
      const entries = files.filter((file) => timeOf(file) && dirname(file) === stack);
      const expired = [...new Set(entries.map(timeOf))].sort().slice(0, -kept);
      for (const file of entries) if (expired.includes(timeOf(file))) rmSync(join(root, file));
    }
  }
}
