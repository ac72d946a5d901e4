/** The package with pnpm, which hoists no packages into the project, and with the newest SDK. */
import { findFreePortRange } from "../../../../lib/checks/freePorts";
import { engine, removeObjects } from "../../../support/lab/checkout";
import { commitAll, readHeadlines, runGit } from "../../../support/lab/review";
import { UserProject } from "../../../support/projects/userProject";

const PNPM_PACKAGE = "pnpm@10.20.0";
const PNPM = `npx --yes ${PNPM_PACKAGE}`;
const STACK = "e2e-pnpm";

const user = new UserProject();
afterAll(async () => {
  await removeObjects(engine, STACK);
  user.remove();
});

test("`pulumi` and `pnpm exec pulumi` manage the same site", async () => {
  const port = await findFreePortRange(STACK, 1);
  user.installPulumi();
  user.write({
    "package.json": "{}",
    "Pulumi.yaml": `name: pnpm
runtime: nodejs
backend: { url: "file://." }
plugins:
  providers:
    - { name: lab, path: ./node_modules/dynamic-scaling-lab/plugins/lab }
    - { name: docker, path: ./node_modules/dynamic-scaling-lab/plugins/docker-auto }
`,
    "index.ts": `import { Lab } from "dynamic-scaling-lab";
export const { url } = new Lab("${STACK}", { httpPort: ${port}, nodeCount: 1 });
`,
  });
  await user.run(`${PNPM} add "${user.pack()}" @pulumi/pulumi @pulumi/docker typescript@5`);
  await user.run(`pulumi stack init ${STACK} && pulumi up`);
  const url = await user.run(`${PNPM} exec pulumi stack output url`);
  expect((await fetch(url)).status).toBe(200);
  await user.run(`${PNPM} exec pulumi preview --expect-no-changes`);
  await user.run(`${PNPM} exec pulumi destroy`);
  await expect(fetch(url)).rejects.toThrow();
});

test("review works in a project from init, also if a commit changes the lock file", async () => {
  const shop = new UserProject();
  try {
    // `review` runs the project's package manager, which a user has on the PATH.
    await shop.run(`npm install --prefix "${shop.home}" ${PNPM_PACKAGE}`);
    shop.env = { PATH: `${shop.home}/node_modules/.bin:${process.env.PATH}` };
    shop.write({ "package.json": "{}", Dockerfile: "FROM debian:trixie-slim\nEXPOSE 8000\n" });
    await shop.run(`cp "${shop.pack()}" lab.tgz && pnpm add --save-dev ./lab.tgz`);
    await shop.run("pnpm exec scaling-lab init --yes");
    runGit(shop.folder, "init", "--quiet");
    commitAll(shop.folder);
    const review = async () =>
      readHeadlines(await shop.run("pnpm exec scaling-lab review HEAD || [ $? = 1 ]"));

    await shop.run("pnpm exec pulumi config set nodeCount 3");
    expect(await review()).toEqual({
      dev: "Adds s2 and s3. Reloads HAProxy with a changed haproxy.cfg. No interruption.",
    });
    commitAll(shop.folder);
    await shop.run("pnpm add ms@2.1.3");
    expect(await review()).toEqual({
      dev: "Replaces s1, s2 and s3 in a rolling update. No interruption.",
    });
  } finally {
    shop.remove();
  }
});
