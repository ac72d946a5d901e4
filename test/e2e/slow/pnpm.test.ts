/** The package with pnpm, which hoists no packages into the project, and with the newest SDK. */
import { findFreePortRange } from "../../../lib/checks/freePorts";
import { engine, removeObjects } from "../../support/checkout";
import { UserProject } from "../../support/userProject";

const PNPM = "npx --yes pnpm@10.20.0";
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
