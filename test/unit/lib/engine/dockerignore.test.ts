import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { readIgnored } from "../../../../lib/engine/dockerignore";

const folder = mkdtempSync(join(tmpdir(), "dockerignore-"));
afterAll(() => rmSync(folder, { recursive: true }));

/** Which of the paths a `.dockerignore` with this content excludes. */
function listExcluded(content: Buffer | string, paths: string[]): string[] {
  writeFileSync(join(folder, ".dockerignore"), content);
  const ignored = readIgnored({ folder, dockerfile: join(folder, "Dockerfile") });
  return paths.filter((path) => ignored.has(path));
}

const tree = ["temp", "temp/a", "x", "x/temp", "x/temp/b", "x/y", "x/y/temp", "x/y/a.go", "tempa"];

// The first patterns are the examples in Docker's documentation.
test.each([
  ["# comment\n*/temp*", ["x/temp", "x/temp/b"]],
  ["*/*/temp*", ["x/y/temp"]],
  ["temp?", ["tempa"]],
  ["**/*.go", ["x/y/a.go"]],
  ["/temp/", ["temp", "temp/a"]],
  ["  ./x/../temp  ", ["temp", "temp/a"]],
  ["*\n!x/y", ["temp", "temp/a", "x", "x/temp", "x/temp/b", "tempa"]],
  ["x\n!x/y/*.go", ["x", "x/temp", "x/temp/b", "x/y", "x/y/temp"]],
  ["!temp\ntemp", ["temp", "temp/a"]],
  ["**/temp", ["temp", "temp/a", "x/temp", "x/temp/b", "x/y/temp"]],
  ["**.go", ["x/y/a.go"]],
  ["x/**", ["x/temp", "x/temp/b", "x/y", "x/y/temp", "x/y/a.go"]],
  ["[s-u]emp", ["temp", "temp/a"]],
  ["Temp", []],
])("%j excludes %j", (content, excluded) => {
  expect(listExcluded(content, tree)).toEqual(excluded);
});

test.each([
  ["app/(private)", "app/(private)"],
  ["libstdc++*", "libstdc++.so"],
  ["{a}|$b", "{a}|$b"],
  ["\\!important", "!important"],
  ["a b", "a b"],
])("the pattern %s excludes the file %s", (content, path) => {
  expect(listExcluded(content, [path])).toEqual([path]);
});

test.each([
  ["UTF-8 with a byte order mark", Buffer.from("\ufeff.env\r\nkey\r\n")],
  ["Latin-1, with an umlaut in a comment", Buffer.from("# Schlüssel\n.env\nkey\n", "latin1")],
])("a file in %s works", (_, content) => {
  expect(listExcluded(content, [".env", "key", "other"])).toEqual([".env", "key"]);
});

test.each([
  ["UTF-16", Buffer.from("\ufeff.env\r\n", "utf16le")],
  ["UTF-16, other byte order", Buffer.from("\ufeff.env", "utf16le").swap16()],
  ["UTF-16 without a byte order mark", Buffer.from(".env\n", "utf16le")],
])("a file in %s excludes nothing, as in Docker", (_, content) => {
  expect(listExcluded(content, [".env"])).toEqual([]);
});
