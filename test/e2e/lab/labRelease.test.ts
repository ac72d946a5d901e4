/** Reviews and previews of settings, and an edit of the nodes' arguments. rolling.test.ts has a new version. */
import { findFreeSubnet } from "../../../lib/checks/freePorts";
import { engine, LabCheckout } from "../../support/lab/checkout";
import { commitAll, readHeadlines, runGit, runReview } from "../../support/lab/review";

let lab: LabCheckout;
beforeAll(async () => {
  lab = await LabCheckout.create("e2e-lab-release");
  await lab.scale(3);
});
afterAll(() => lab.remove());

test("review names the stack that a commit scales", async () => {
  runGit(lab.folder, "init", "--quiet");
  commitAll(lab.folder);
  await lab.configure("nodeCount", 5);
  const { code, markdown } = await runReview(lab.folder, ["HEAD"]);
  expect(readHeadlines(markdown)).toEqual({
    [lab.stack]: "Adds s4 and s5. No interruption.",
    dev: "No change.",
  });
  expect(code).toBe(1);
  await lab.configure("nodeCount", 3);
});

test("the preview warns that a new subnet interrupts the site", async () => {
  await lab.configure("subnet", await findFreeSubnet(engine, `${lab.stack}-moved`));
  const preview = await lab.succeed("preview", "--stack", lab.stack);
  await lab.configure("subnet", lab.config.subnet);
  expect(preview).toContain("subnet: this update interrupts the site");
});

// Without the label, both providers plan a CPU quota as an update in place, and the official one does not apply it.
test("a CPU quota replaces the nodes, and so does its removal", async () => {
  const preview = (...args: string[]) => lab.succeed("preview", "--stack", lab.stack, ...args);
  const quota = "cpuPeriod: 100000, cpuQuota: 90000,";
  lab.edit("components/webapp.ts", "    ...member,", `$& ${quota}`);
  expect(await lab.up()).toContain("Done: replaced s1, s2 and s3.");
  expect((await lab.container("s3").inspect()).HostConfig.CpuQuota).toBe(90_000);
  await preview("--expect-no-changes");
  lab.edit("components/webapp.ts", quota, "");
  expect(await preview()).toContain("Replaces s1, s2 and s3 in a rolling update.");
});
