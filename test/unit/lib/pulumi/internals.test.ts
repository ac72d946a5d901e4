/** Each internal with the installed SDK, and once it is gone. test/e2e/lab/plainPulumi.test.ts has those of the CLI. */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import * as pulumi from "@pulumi/pulumi";
import { readCheckpoint, readWorkspaceFile } from "../../../../lib/pulumi/internals/files";
import {
  isConfigSecret,
  isInline,
  isKnown,
  isMocked,
  listDeclared,
  readStackResources,
} from "../../../../lib/pulumi/internals/runtime";
import { awaitOutputs } from "../../../../lib/pulumi/outputs";

jest.mock("@pulumi/pulumi", () => {
  const sdk = jest.requireActual<typeof pulumi>("@pulumi/pulumi");
  // A test can delete a member of this copy.
  return { ...sdk, runtime: { ...sdk.runtime } };
});

const folder = mkdtempSync(join(tmpdir(), "internals-"));
afterAll(() => rmSync(folder, { recursive: true }));
afterEach(() => jest.restoreAllMocks());

const setMocks = () =>
  pulumi.runtime.setMocks(
    { newResource: () => ({ id: "", state: {} }), call: () => ({}) },
    "lab",
    "dev",
    false,
    "organization",
  );

function write(path: string, content: object): string {
  const file = join(folder, path);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, JSON.stringify(content));
  return file;
}

test("setMocks is recognized", async () => {
  expect(isMocked()).toBe(false);
  await setMocks();
  expect(isMocked()).toBe(true);
});

test("a response without resources does not count as an empty stack", async () => {
  await setMocks();
  await expect(readStackResources()).rejects.toThrow(/readStackResourceOutputs.*tested CLI/);
});

test("the stack knows the resources below it", async () => {
  await setMocks();
  await pulumi.runtime.runInPulumiStack(async () => ({}));
  const parent = new pulumi.ComponentResource("my:index:Parent", "parent");
  const aliases = [{ name: "kid" }];
  const child = new pulumi.ComponentResource("my:index:Child", "child", {}, { parent, aliases });
  const remote = new pulumi.ComponentResource("my:index:Remote", "remote", {}, {}, true);
  const declared = listDeclared();
  const urns = await awaitOutputs([parent.urn, child.urn, remote.urn]);
  // The mocks treat the stack as a parent, which Pulumi does not.
  const expected = urns.map((urn) => urn.replace("pulumi:pulumi:Stack$", ""));
  expect(declared.map(({ urn }) => urn)).toEqual(expected);
  expect(declared.map(({ isRemote }) => isRemote)).toEqual([false, false, true]);
  expect(await awaitOutputs(declared[1].aliases)).toEqual([expect.stringMatching(/Child::kid$/)]);
  Reflect.deleteProperty(pulumi.runtime.getStackResource()!, "__childResources");
  expect(listDeclared).toThrow(/__childResources.*npm install/);
});

test("an output says whether it is known", async () => {
  const output = pulumi.output(1);
  expect(await isKnown(output)).toBe(true);
  expect(await isKnown(pulumi.output(pulumi.unknown))).toBe(false);
  Reflect.deleteProperty(output, "isKnown");
  expect(() => isKnown(output)).toThrow(/Output.isKnown.*npm install @pulumi\/pulumi@/);
});

test("the SDK says which settings are encrypted", () => {
  pulumi.runtime.setAllConfig({ "lab:plain": "1", "lab:secret": "2" }, ["lab:secret"]);
  expect(["lab:plain", "lab:secret"].map(isConfigSecret)).toEqual([false, true]);
  Reflect.deleteProperty(pulumi.runtime, "isConfigSecret");
  expect(() => isConfigSecret("lab:secret")).toThrow(/isConfigSecret.*npm install/);
});

test("a program in Pulumi's runner is never taken for an inline program", () => {
  jest.replaceProperty(process, "env", {});
  expect(isInline()).toBe(true);
  jest.replaceProperty(process, "argv", ["node", "run", "--monitor", "127.0.0.1:1"]);
  expect(isInline).toThrow(/PULUMI_NODEJS_MONITOR.*npm install/);
  process.env.PULUMI_NODEJS_MONITOR = "127.0.0.1:1";
  expect(isInline()).toBe(false);
});

test("a file in another format is named", () => {
  const checkpoint = write(".pulumi/stacks/lab/dev.json", { version: 9, snapshot: {} });
  expect(() => readCheckpoint(folder, "lab", "dev")).toThrow(`the format of ${checkpoint}`);
  const workspace = write("workspace.json", { stacks: { "file://.": { name: "dev" } } });
  expect(() => readWorkspaceFile(workspace)).toThrow(`the format of ${workspace}`);
});
