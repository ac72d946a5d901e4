/** Compose files and `.env` as Windows programs save them. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { findFileName, readCompose } from "../../../../hosting/compose/read";
import { readComposeText } from "../../../../tools/review/composeText";

const SERVICES = "services: { web: { image: shop } }\n";
const toUtf16 = (text: string) => Buffer.from(`\uFEFF${text}`, "utf16le");

let folder: string;
const write = (name: string, content: string | Buffer) =>
  writeFileSync(join(folder, name), content);
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "saved-"));
  write("compose.yaml", SERVICES);
});
afterEach(() => rmSync(folder, { recursive: true }));

test("COMPOSE_FILE counts after a byte order mark", () => {
  write(".env", "\uFEFFCOMPOSE_FILE=production.yaml\r\n");
  expect(findFileName(folder)).toBe("production.yaml");
});

test("a folder named .env is no env file", () => {
  mkdirSync(join(folder, ".env"));
  expect(findFileName(folder)).toBe("compose.yaml");
});

test("a .env in UTF-16 is refused by name, without its password", () => {
  write(".env", toUtf16("PASSWORD=secret\r\n"));
  expect(() => readCompose({ folder })).toThrow(/\.env: line 1: got NUL .* as UTF-8$/);
});

test("a review reads a compose file in UTF-16, as Compose does", () => {
  write("compose.yaml", toUtf16(SERVICES));
  expect(readComposeText(join(folder, "compose.yaml"))?.content).toHaveProperty("services.web");
});
