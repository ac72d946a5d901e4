import { LabCheckout } from "../../support/lab/checkout";
import { expectConfig } from "../../support/lab/expectConfig";
import { runUnlessHung, succeedUnlessHung, UP } from "../../support/lab/hangs";
import { commandsIn } from "../../support/manual/commandsIn";

let lab: LabCheckout;
beforeAll(async () => {
  lab = await LabCheckout.create("e2e-continue");
  await lab.scale(3);
});
afterAll(() => lab.remove());

test("the manual's commands recover from a failed scale-down with --continue-on-error", async () => {
  await lab.configure("nodeCount", 2);
  const undo = lab.edit("images/webapp/Dockerfile", /$/, "ENV NODE_OPTIONS=--mistyped\n");
  expect((await runUnlessHung(lab, [...UP, "--continue-on-error"])).code).toBeGreaterThan(0);
  // Once Pulumi has fixed this, the section of the manual can go.
  const { output } = await lab.pulumi("preview", "--stack", lab.stack);
  expect(output).toContain("snapshot integrity error");

  undo();
  for (const command of commandsIn("docs/troubleshooting.md", "After `--continue-on-error`")) {
    const [, ...words] = command.replace(/ up$/, " up --yes").split(" ");
    await succeedUnlessHung(lab, words);
  }
  await expectConfig(lab, 2);
});
