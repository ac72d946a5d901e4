/**
 * The setup of the end-to-end tests works on a fresh Docker installation, for a user without settings. There, for
 * example, Docker's default network has no `Gateway`, and no Pulumi stack is selected.
 */
import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { homedir, tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { BASE_IMAGE } from "../../../lib/engine/image";
import { NestedEngine } from "../../support/nestedEngine";
import { INSTALLED } from "../../support/remoteServer";

let machine: NestedEngine | undefined;
const home = mkdtempSync(join(tmpdir(), "new-home-"));
beforeAll(async () => {
  machine = await NestedEngine.start("new", [BASE_IMAGE], true);
  // `npm run setup` has installed these programs.
  for (const path of INSTALLED.filter((entry) => existsSync(join(homedir(), entry)))) {
    mkdirSync(dirname(join(home, path)), { recursive: true });
    symlinkSync(join(homedir(), path), join(home, path));
  }
});
afterAll(async () => {
  await machine?.remove();
  rmSync(home, { recursive: true });
});

test("on a new machine, the setup of each test works", async () => {
  const jest = ["node_modules/.bin/jest", "--selectProjects=e2e", "--maxWorkers=3"];
  const options = ["--setupFilesAfterEnv=./test/support/onlySetUp.ts"];
  const certificates = Object.entries(process.env).filter(([name]) => /_CERTS?$/.test(name));
  const env = { ...Object.fromEntries(certificates), HOME: home, PATH: process.env.PATH };
  await machine!.runOnMachine([process.execPath, ...jest, ...options], env);
});
