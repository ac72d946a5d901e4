/** Moves a site from a clone of this repository to a user's project that installs the package from a git URL. */
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { promisify } from "node:util";
import { findCli } from "../../../../tools/launcher/findCli";
import { FIXTURE_BASE } from "../../../support/engine/buildCache";
import { LabCheckout } from "../../../support/lab/checkout";
import { commandsIn } from "../../../support/manual/commandsIn";
import { get, identity, portOf } from "../../../support/lab/observe";

const checkout = resolve(__dirname, "../../../..");
let lab: LabCheckout;
let shop: string;
beforeAll(async () => {
  shop = mkdtempSync(join(tmpdir(), "shop-"));
  writeFileSync(join(shop, "index.html"), "a page of the shop");
  writeFileSync(
    join(shop, "Dockerfile"),
    FIXTURE_BASE +
      'COPY index.html /shop/\nCMD ["python3", "-m", "http.server", "--directory", "/shop", "8000"]\n',
  );
  lab = await LabCheckout.create("e2e-shop");
  await lab.configure("app", shop);
  await lab.configure("appPort", 8000);
  await lab.up();
});
afterAll(async () => {
  await lab.remove();
  for (const folder of [shop, `${shop}-state`]) rmSync(folder, { recursive: true, force: true });
});

test("after the documented commands, plain `pulumi` manages the site without the launcher", async () => {
  const [passphrase, ...others] = commandsIn("docs/pulumi.md", "Plain `pulumi`");
  const run = (command: string) => {
    const env = { ...process.env, PATH: `${dirname(findCli()!)}:${process.env.PATH}` };
    return promisify(execFile)("sh", ["-ec", command], { cwd: lab.folder, env });
  };
  await run(passphrase.replace("npx ", "tools/pulumi/bin/"));
  const preview = `pulumi preview --expect-no-changes --non-interactive --stack ${lab.stack}`;
  await run([...others, preview].join("\n"));
});

test("`init --from` keeps the balancer and the settings, and the nodes serve", async () => {
  const before = await identity(lab, "ha");
  // `npm run` passes on the setting of .npmrc, which is only for the commands of a clone.
  const env = { ...process.env, npm_config_package: undefined, XDG_STATE_HOME: `${shop}-state` };
  const run = (command: string) => promisify(execFile)("sh", ["-c", command], { cwd: shop, env });
  // npm installs the last commit. `npm ci` then installs it as it would in another clone of the project.
  const url = `git+file://${checkout}`;
  await run(`npm install --package-lock-only --save-dev --allow-git=all "${url}"`);
  await run("npm ci --ignore-scripts --allow-git=all");
  await run(`npx scaling-lab init --yes --from "${lab.folder}"`);
  await run(`npx scaling-lab start --stack ${lab.stack}`);
  expect(await identity(lab, "ha")).toEqual(before);
  expect((await get(portOf(lab, "httpPort"))).body).toBe("a page of the shop");
  await run(`npx scaling-lab clean --yes --stack ${lab.stack}`);
  expect(await lab.leftovers()).toEqual([]);
});
