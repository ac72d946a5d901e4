import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { trimHistory } from "../../../../lib/pulumi/internals/trimHistory";

test("each stack keeps the last ten updates of its history", () => {
  const folder = mkdtempSync(join(tmpdir(), "history-"));
  const write = (stack: string, count: number) => {
    for (const part of ["history", "backups"]) {
      mkdirSync(join(folder, ".pulumi", part, "shop", stack), { recursive: true });
    }
    for (let i = 0; i < count; i++) {
      const time = 1797950399767533000n + BigInt(i);
      for (const file of [
        `history/shop/${stack}/${stack}-${time}.history.json`,
        `history/shop/${stack}/${stack}-${time}.checkpoint.json`,
        `backups/shop/${stack}/${stack}.${time}.json`,
      ]) {
        writeFileSync(join(folder, ".pulumi", file), "");
      }
    }
  };
  write("dev", 13);
  write("other", 3);
  trimHistory(folder);
  const list = (path: string) => readdirSync(join(folder, ".pulumi", path)).sort();
  expect(list("history/shop/dev")).toHaveLength(20);
  expect(list("backups/shop/dev")).toHaveLength(10);
  expect(list("backups/shop/dev")[0]).toBe("dev.1797950399767533003.json");
  expect(list("history/shop/other")).toHaveLength(6);
  rmSync(folder, { recursive: true });
});
