import fs from "node:fs";
import { chmodSync, lstatSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { statSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  readSetting,
  readStackConfig,
  writeStackConfig,
} from "../../../../tools/stack/stackConfig";

let folder: string;
let file: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "stack-config-"));
  file = join(folder, "Pulumi.dev.yaml");
  writeFileSync(join(folder, "Pulumi.yaml"), "name: dynamic-scaling-lab\n");
});
afterEach(() => rmSync(folder, { recursive: true }));

test("a value is set and removed; comments, secrets and other keys stay", () => {
  const secure = `v1:${"x".repeat(200)} ${"y".repeat(200)}`;
  const text = `# Ours
encryptionsalt: v1:abc=
config:
  # Not 80, because nginx uses it.
  dynamic-scaling-lab:httpPort: "8080"
  dynamic-scaling-lab:statsPassword:
    secure: ${secure}
`;
  const set = (value?: string) => writeStackConfig("dev", "nodeCount", value, folder);
  writeFileSync(file, text);
  expect(set("3")).toBeUndefined();
  expect(readFileSync(file, "utf8")).toBe(`${text}  dynamic-scaling-lab:nodeCount: "3"\n`);
  expect(set()).toBe("3");
  expect(readFileSync(file, "utf8")).toBe(text);
  writeFileSync(file, "encryptionsalt: v1:abc=\n");
  set("4");
  expect(readFileSync(file, "utf8")).toContain('config:\n  dynamic-scaling-lab:nodeCount: "4"\n');
});

test("a stack without a file has no settings, and gets a file with the first one", () => {
  expect(readStackConfig("acme/dev", "nodeCount", folder)).toBeUndefined();
  expect(writeStackConfig("acme/dev", "nodeCount", "3", folder)).toBeUndefined();
  expect(readFileSync(file, "utf8")).toBe('config:\n  dynamic-scaling-lab:nodeCount: "3"\n');
});

test.each([
  ["readyTimeout", undefined, 60],
  ["readyTimeout", "", 60],
  ["readyTimeout", '"5"', 5],
  ["readyTimeout", "5", 5],
  ["readyTimeout", "soon", "soon"],
  ["namePrefix", "7", "7"],
  ["app", "{ secure: v1:a:b }", ""],
  ["healthPath", "{ api: /up }", '{"api":"/up"}'],
  ["rollback", `'{"image":"a"}'`, { image: "a" }],
] as const)("%s: %s is read as %j, although other settings are invalid", (key, text, expected) => {
  const lines = ["nodeCount: many", "tlsCertificate: none", "nosuch: 1"];
  if (text !== undefined) lines.push(`${key}: ${text}`);
  writeFileSync(file, ["config:", ...lines].join("\n  dynamic-scaling-lab:"));
  expect(readSetting("dev", key, folder)).toEqual(expected);
});

test("a full disk leaves the settings as they were", () => {
  writeFileSync(file, "# Ours\n");
  const write = jest.spyOn(fs, "writeFileSync").mockImplementationOnce((path) => {
    fs.closeSync(fs.openSync(String(path), "w"));
    throw Object.assign(new Error("no space left on device"), { code: "ENOSPC" });
  });
  expect(() => writeStackConfig("dev", "nodeCount", "3", folder)).toThrow("no space left");
  write.mockRestore();
  expect(readFileSync(file, "utf8")).toBe("# Ours\n");
});

test("a symbolic link and the mode of the stack file are preserved", () => {
  const target = join(folder, "target");
  writeFileSync(target, "# Ours\n");
  chmodSync(target, 0o660);
  symlinkSync(target, file);
  writeStackConfig("dev", "nodeCount", "3", folder);
  expect(lstatSync(file).isSymbolicLink()).toBe(true);
  expect(statSync(target).mode & 0o777).toBe(0o660);
  expect(readFileSync(target, "utf8")).toContain("nodeCount");
  expect(readdirSync(folder).sort()).toEqual(["Pulumi.dev.yaml", "Pulumi.yaml", "target"]);
});
