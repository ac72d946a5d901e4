import { mkdtempSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { planTopology } from "../../../../lib/plan/planTopology";
import { LAB } from "../../../support/data/labConfig";

// Reading the second file would fail with another error.
test.each([
  [32_000_001, "32.1"],
  [3e9, "3000.0"],
])("custom rules of %i bytes are refused without being read", (bytes, shown) => {
  const folder = mkdtempSync(join(tmpdir(), "rules-"));
  const haproxyLines = join(folder, "rules.cfg");
  try {
    writeFileSync(haproxyLines, "");
    truncateSync(haproxyLines, bytes);
    expect(() => planTopology({ ...LAB, haproxyLines })).toThrow(
      new RegExp(`haproxyLines.*rules.cfg.*at most 32 MB, but it has ${shown} MB`),
    );
  } finally {
    rmSync(folder, { recursive: true });
  }
});
