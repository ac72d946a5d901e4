import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { listInstallationWarnings } from "../../../../hosting/checks/installation";
import { runDocker } from "../../../../lib/engine/dockerCli";

let folder: string;
beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), "installation-"));
});
afterEach(() => rmSync(folder, { recursive: true }));

test.each([
  ["npm ci", "dynamic-scaling-lab", 1],
  ["npm i -g pnpm && pnpm install --prod=false", "dynamic-scaling-lab", 1],
  ["npm ci --omit=dev", "dynamic-scaling-lab", 0],
  ["yarn install --production", "dynamic-scaling-lab", 0],
  ["pip install .", "dynamic-scaling-lab", 0],
  ["npm ci", "express", 0],
])("RUN %s with %s in the lock file has %d warnings", (command, name, count) => {
  const dockerfile = join(folder, "Dockerfile");
  writeFileSync(dockerfile, `FROM node\nRUN ${command}\n`);
  writeFileSync(join(folder, "package-lock.json"), `{ "node_modules/${name}": {} }`);
  expect(listInstallationWarnings([{ folder, dockerfile }])).toHaveLength(count);
});

test.each(["npm error code ENOENT\nnpm error syscall spawn git", "npm error code EALLOWGIT"])(
  "a build that fails with %j names the remedy",
  async (output) => {
    writeFileSync(join(folder, "docker"), `#!/bin/sh\necho '${output}'; exit 1`, { mode: 0o755 });
    await expect(runDocker(["build"], { env: { PATH: folder } })).rejects.toThrow(
      "Move to a separate folder",
    );
  },
);
