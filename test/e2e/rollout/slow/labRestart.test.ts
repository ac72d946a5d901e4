/** `restart` and the names of versions in the lab. */
import { TEMPLATE } from "../../../../lib/haproxy/templateLines";
import { scenario } from "../../../support/jest/scenario";
import { LabCheckout } from "../../../support/lab/checkout";
import { Dashboard, expectHealthyUpdate, terminalOf } from "../../../support/lab/dashboard";
import { names, portOf } from "../../../support/lab/observe";
import { underFewVisitors } from "../../../support/traffic/fewVisitors";

let lab: LabCheckout;
let dashboard: Dashboard | undefined;
afterAll(async () => {
  await dashboard?.close();
  await lab?.remove();
});

const restart = () => lab.shell(`node tools/pulumi/bin/scaling-lab restart --stack ${lab.stack}`);

const readIds = () =>
  Promise.all(["ha", ...names(3)].map(async (name) => (await lab.container(name).inspect()).Id));

scenario("in the lab", (test) => {
  test.step("the dashboard names each release by its commit", async () => {
    lab = await LabCheckout.create("e2e-lab-restart");
    const first = await lab.commit();
    await lab.scale(3);
    dashboard = await Dashboard.open(terminalOf(lab));
    await dashboard.awaitText("#nodes", `commit ${first}`);

    lab.edit("images/webapp/Dockerfile", /$/, "LABEL rolled=1\n");
    const second = await lab.commit();
    const { frames } = await dashboard.record(() => lab.up());
    const { nodes } = frames.at(-1)!.snapshot;
    expect(nodes.map((node) => node.commit)).toEqual([second, second, second]);
  });

  test.step("a restart replaces each node, loses no request, and builds nothing", async () => {
    const undo = lab.edit("images/webapp/Dockerfile", /$/, "RUN false\n");
    const before = await readIds();
    const recording = await dashboard!.record(async () => {
      const work = async () => (await restart()).output;
      const { lost, output } = await underFewVisitors(portOf(lab, "httpPort"), work);
      expect(output).toMatch(/canary check[^]*Done: replaced s1, s2 and s3/);
      expect(lost).toEqual([]);
    });
    expectHealthyUpdate(recording);
    const isKept = (await readIds()).map((id, i) => id === before[i]);
    expect(isKept).toEqual([true, false, false, false]);
    undo();
    await lab.succeed("preview", "--expect-no-changes");
  });

  test.step("a restart refuses an edit of the template or of the program", async () => {
    const before = await readIds();
    for (const file of [TEMPLATE, "components/webapp.ts"]) {
      const undo = lab.edit(file, /$/, "\n");
      const { code, output } = await restart();
      expect(output).toContain(`these changes are not deployed: ${file}`);
      expect(code).toBe(1);
      undo();
    }
    expect(await readIds()).toEqual(before);
  });
});
