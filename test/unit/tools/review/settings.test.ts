import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { stringify } from "yaml";
import { KEYS } from "../../../../lib/settings/labConfig";
import { SETTINGS } from "../../../../lib/settings/settings";
import { takeSettings } from "../../../../tools/review/settings";

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "review-"));
  writeFileSync(join(folder, "Pulumi.yaml"), "name: lab\n");
});
afterEach(() => rmSync(folder, { recursive: true }));

function take(settings: Record<string, unknown>) {
  const entries = Object.entries(settings).map(([key, value]) => [
    key.includes(":") ? key : `lab:${key}`,
    value,
  ]);
  const config = Object.fromEntries(entries) as object;
  writeFileSync(join(folder, "Pulumi.server.yaml"), stringify({ config, encryptionsalt: "v1:a" }));
  return takeSettings("server", { root: folder, cwd: folder, suppliedFiles: [] });
}

test("settings keep their values, and each secret becomes a digest of its ciphertext", () => {
  writeFileSync(join(folder, "shop"), "");
  const appEnv = { PLAIN: "a", KEY: { secure: "v1:a:b" } };
  expect(take({ nodeCount: 3, app: "shop", appEnv })).toEqual({
    app: "shop",
    unknown: {},
    values: {
      "lab:nodeCount": { value: "3", secret: false },
      "lab:app": { value: "shop", secret: false },
      "lab:appEnv": {
        value: expect.stringMatching(/^\{"PLAIN":"a","KEY":"\w{16}"\}$/) as string,
        secret: true,
      },
    },
  });
  // Pulumi could not read the secrets with the empty passphrase.
  expect(readFileSync(join(folder, "Pulumi.server.yaml"), "utf8")).not.toContain("secure");
});

test("a key in another namespace is no setting, and the program can require its secret", () => {
  const secret = { secure: "v1:a:b" };
  const { app, unknown, values } = take({
    "my:app": "mine",
    "my:token": secret,
    "docker:host": secret,
  });
  expect(app).toBe("");
  expect(values).toEqual({
    "my:app": { value: "mine", secret: false },
    "my:token": { value: expect.stringMatching(/^[1-9]\d+$/) as string, secret: true },
  });
  expect(Object.keys(unknown)).toEqual([
    "the encrypted setting my:token",
    "the encrypted setting docker:host",
  ]);
});

test.each(KEYS)("if %s is encrypted, it stays valid and a change of it is noticed", (key) => {
  const { check, read, type } = SETTINGS[key];
  const takeWith = (secure: string) =>
    take({ [key]: type === "object" ? { name: { secure } } : { secure } });
  const first = takeWith("v1:a:b");
  expect(Object.values(first.values).flatMap(({ value }) => check(read(value)) ?? [])).toEqual([]);
  expect(takeWith("v1:a:b")).toEqual(first);
  expect(takeWith("v1:a:c")).not.toEqual(first);
});

test.each(["app", "haproxyLines"])("%s outside of the repository is not examined", (key) => {
  for (const path of ["../elsewhere", tmpdir()]) {
    expect(Object.keys(take({ [key]: path }).unknown)).toEqual([expect.stringContaining(path)]);
  }
});
