import { execFileSync } from "node:child_process";
import {
  chmodSync,
  mkdirSync,
  mkdtempSync,
  rmSync,
  symlinkSync,
  truncateSync,
  writeFileSync,
} from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { digestFiles, digestIfLinkDangles, listEntries } from "../../../../lib/engine/buildFiles";

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "build-files-"));
});
afterEach(() => rmSync(folder, { recursive: true }));

const write = (path: string, text = "") => {
  mkdirSync(dirname(join(folder, path)), { recursive: true });
  writeFileSync(join(folder, path), text);
  chmodSync(join(folder, path), 0o644);
};
const files = () => ({ folder, dockerfile: join(folder, "Dockerfile") });
const list = () => [...listEntries(files())].map(({ path }) => path);

test("the digest matches the official provider's", () => {
  write("Dockerfile", 'FROM debian:trixie-slim\nRUN echo one > /one\nCMD ["sleep","infinity"]\n');
  // Recorded by version 5.2.0 of the official provider.
  const recorded = "d3df1ee22faba4d8fe256f1d2d34196272bf8464d9ae693d6faee1a3a13e98cc";
  expect(digestFiles(files())).toBe(recorded);
  write("run");
  const before = digestFiles(files());
  chmodSync(join(folder, "run"), 0o755);
  expect(digestFiles(files())).not.toBe(before);
});

test("excluded folders can have included files", () => {
  for (const path of ["b", "a/x", "a-b", "c/d/e", "c/f", "g/h", "ä"]) write(path);
  write(".dockerignore", "c\ng\n.dockerignore\n!c/d/e\n");
  expect(list()).toEqual(["a/x", "a-b", "b", "c/d/e", "ä"]);
});

test("the Dockerfile's own .dockerignore has priority", () => {
  for (const path of ["Dockerfile", "a", "b"]) write(path);
  write(".dockerignore", "a");
  write("Dockerfile.dockerignore", "b\n*ignore");
  expect(list()).toEqual(["Dockerfile", "a"]);
});

test("an error in .dockerignore names the file", () => {
  write(".dockerignore", "a[");
  expect(list).toThrow(`${join(folder, ".dockerignore")}: Invalid regular expression: /^a[$/`);
});

test("dangling links, link loops, pipes, sockets and large files have a digest", async () => {
  write("Dockerfile");
  symlinkSync("user@host.123", join(folder, ".#index.html"));
  symlinkSync("circle", join(folder, "circle"));
  execFileSync("mkfifo", [join(folder, "pipe")]);
  const server = createServer();
  await new Promise<void>((resolve) => server.listen(join(folder, "socket"), resolve));
  write("large");
  truncateSync(join(folder, "large"), 3 * 1024 * 1024);
  const before = digestFiles(files());
  truncateSync(join(folder, "large"), 3 * 1024 * 1024 + 1);
  expect(digestFiles(files())).not.toBe(before);
  await new Promise((resolve) => server.close(resolve));
});

describe("the digest for a context with a dangling link", () => {
  beforeEach(() => {
    write("Dockerfile");
    write("public/version", "1");
  });

  test.each([
    [".env", "/run/missing/dotenv"],
    ["public/storage", "../storage"],
    ["below-a-file", "Dockerfile/name"],
  ])("covers the files after %s", (link, target) => {
    symlinkSync(target, join(folder, link));
    const before = digestIfLinkDangles(files());
    expect(digestIfLinkDangles(files())).toBe(before);
    write("public/version", "2");
    expect(digestIfLinkDangles(files())).not.toBe(before);
  });

  test("counts a link in an ignored folder only if an exception names it", () => {
    symlinkSync("missing", join(folder, "public/storage"));
    write(".dockerignore", "public");
    expect(digestIfLinkDangles(files())).toBeUndefined();
    write(".dockerignore", "public\n!public/storage");
    expect(digestIfLinkDangles(files())).toBeDefined();
  });

  test("is absent if each link resolves or is ignored", () => {
    symlinkSync("public", join(folder, "static"));
    symlinkSync("missing", join(folder, "logs"));
    write(".dockerignore", "logs");
    expect(digestIfLinkDangles(files())).toBeUndefined();
  });
});
