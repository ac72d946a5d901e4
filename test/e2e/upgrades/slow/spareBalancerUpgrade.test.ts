/** The last release has no spare balancer. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { scenario } from "../../../support/jest/scenario";
import { LabCheckout } from "../../../support/lab/checkout";
import { previewEdit, readIds } from "../../../support/lab/editedLab";
import { configOnDisk } from "../../../support/lab/observe";
import {
  addBalancerArguments,
  ANNOUNCED,
  BALANCER_FILE,
  expectRefusal,
  setWrongPort,
} from "../../../support/lab/spareBalancer";
import { asReleased, expectNoLossUnlessBalancerReplaced } from "../../../support/releases/release";
import { LIGHT_LOAD } from "../../../support/traffic/load";

const STACK = "e2e-spare-upgrade";

let lab: LabCheckout;
let released: LabCheckout;
afterEach(() => lab.remove());

const readNodeIds = async () => {
  const { s1, s2 } = await readIds(STACK);
  return { s1, s2 };
};

scenario("a lab of 0.6.0 with an edited index.ts", (test) => {
  test.step("a mistake that comes with the upgrade is refused", async () => {
    lab = await LabCheckout.create(STACK);
    released = asReleased(lab, "723147b1");
    const template = 'template: plan.declaration.template + "# From index.ts\\n"';
    released.edit("index.ts", "plan.declaration,", `{ ...plan.declaration, ${template} },`);
    await released.up();
    writeFileSync(join(lab.folder, "index.ts"), readFileSync(join(released.folder, "index.ts")));

    const undo = setWrongPort(lab);
    expect(await expectRefusal(lab)).toContain(":8080 refused the connection");
    undo();
    const undoUser = addBalancerArguments(lab, 'user: "haproxy"');
    expect(await expectRefusal(lab)).toContain("Permission denied");
    undoUser();
  });

  test.step("the upgrade is checked on a spare balancer, and keeps the nodes", async () => {
    const nodes = await readNodeIds();
    const { summary } = await previewEdit(lab);
    expect(summary).toContain(ANNOUNCED);
    const upgrade = async () => {
      expect(await lab.up()).not.toContain("fails on a spare balancer");
    };
    await expectNoLossUnlessBalancerReplaced(lab, upgrade, LIGHT_LOAD);
    expect(await readNodeIds()).toEqual(nodes);
    expect(await configOnDisk(lab)).toMatch(/connect default linger[^]*# From index.ts/);
    expect(await previewEdit(lab)).toMatchObject({ summary: [] });
  });
});

test("with `wait`, a Docker health check that asks Serf through a script upgrades, but a broken one is refused", async () => {
  lab = await LabCheckout.create(STACK);
  released = asReleased(lab, "723147b1");
  for (const { folder } of [lab, released]) {
    writeFileSync(join(folder, "images/ha/rootfs/etc/healthy.sh"), "serf members\n");
  }
  const check = '{ tests: ["CMD", "sh", "/etc/healthy.sh"], interval: "1s", retries: 60 }';
  const args = `healthcheck: ${check}, wait: true, waitTimeout: 20`;
  released.edit(BALANCER_FILE, /buildMemberArgs\(container, .*\)/, `{ ...$&, ${args} }`);
  await released.up();

  addBalancerArguments(lab, args);
  const undo = lab.edit(BALANCER_FILE, "/etc/healthy.sh", "/etc/missing.sh");
  expect(await expectRefusal(lab)).toContain("waitTimeout");
  undo();
  expect(await lab.up()).toContain("because a copy of the running balancer fails too.");
});
