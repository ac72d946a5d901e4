/** A change of the lab: its review, its preview, and its rollout under load. */
import { LabCheckout } from "../support/lab/checkout";
import { expectConfig } from "../support/lab/expectConfig";
import { underLoad } from "../support/traffic/load";
import { get, identity, names, portOf } from "../support/lab/observe";
import { commitAll, readHeadlines, runGit, runReview } from "../support/lab/review";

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

test("a new version replaces all nodes, and no request is lost", async () => {
  const ha = await identity(lab, "ha");
  lab.edit("images/webapp/src/app.ts", /hello: "\w+"/, 'hello: "again"');
  const preview = await lab.succeed("preview", "--diff", "--stack", lab.stack);
  expect(preview).toContain("Replaces s1, s2 and s3 in a rolling update. No interruption.");
  expect(preview).toContain("Changed: images/webapp/src/app.ts.");
  let output = "";
  const { lost } = await underLoad(lab, async () => {
    output = await lab.up();
  });
  expect(output.match(/starts spare1|removed spare1/g)).toHaveLength(2);
  expect(output).toMatch(
    /^Diagnostics:$[^]*^ +Done: replaced s1, s2 and s3\. All nodes are healthy/m,
  );
  expect(lost).toEqual([]);
  await expectConfig(lab, 3);
  for (const i of names(3).keys()) {
    const { body } = await get(portOf(lab, "nodePorts") + i);
    expect(JSON.parse(body)).toMatchObject({ hello: "again" });
  }
  expect(await identity(lab, "ha")).toEqual(ha);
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
