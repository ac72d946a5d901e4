import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { completeCompose } from "../../../../tools/review/composeFiles";
import type { Copy } from "../../../../tools/review/copy";

let mockCheckout: string;
jest.mock("../../../../tools/review/git", () => ({
  findRoot: () => mockCheckout,
  isIgnoredByGit: (path: string) => path.endsWith(".env"),
}));
jest.mock("../../../../hosting/compose/read", () => ({
  ...jest.requireActual<object>("../../../../hosting/compose/read"),
  // Like Compose, for a shop whose compose file has `env_file: web.env`.
  readCompose({ folder }: { folder: string }) {
    const file = join(folder, "web.env");
    if (!folder.endsWith("shop") || existsSync(file)) return { model: {} };
    throw new Error(`env file ${file} not found: stat ${file}: no such file or directory`);
  },
}));

let copy: Copy;
beforeEach(() => {
  mockCheckout = mkdtempSync(join(tmpdir(), "review-"));
  mkdirSync(join(mockCheckout, "shop"));
  writeFileSync(join(mockCheckout, "shop/.env"), "TAG=1\n");
  const root = join(mockCheckout, "copy");
  for (const app of ["shop", "blog"]) {
    mkdirSync(join(root, app), { recursive: true });
    writeFileSync(join(root, app, "compose.yaml"), "");
  }
  copy = { root, cwd: root, suppliedFiles: [] };
});
afterEach(() => rmSync(mockCheckout, { recursive: true }));

test("a supplied env file is named for each stack that needs it, and for no other", () => {
  const files = ["shop/.env", "shop/web.env"];
  expect(completeCompose("shop", copy).supplied).toEqual(files);
  expect(completeCompose("shop", copy).supplied).toEqual(files);
  expect(completeCompose("blog", copy).supplied).toEqual([]);
});
