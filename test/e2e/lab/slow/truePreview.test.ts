/** Edits and states with which a preview could promise something else than the update does. */
import { LabCheckout } from "../../../support/lab/checkout";
import { previewEdit, readIds } from "../../../support/lab/editedLab";
import { setGreeting } from "../../../support/lab/greeting";
import { tryUp } from "../../../support/lab/spareBalancer";

let lab: LabCheckout;
beforeEach(async () => {
  lab = await LabCheckout.create("e2e-anew");
  await lab.up();
});
afterEach(() => lab.remove());

async function deleteFromState(end: string): Promise<void> {
  const urns = await lab.succeed("stack", "--show-urns");
  const [urn] = new RegExp(`urn:\\S+${end}$`, "m").exec(urns)!;
  await lab.succeed("state", "delete", "--yes", "--target-dependents", urn);
}

const readSummary = async () => (await previewEdit(lab)).summary.join("\n");

test("a container that the state lacks is replaced if it runs, and added if it does not", async () => {
  await deleteFromState("Container::ha");
  expect(await readSummary()).toMatch(
    /^warning: Replaces the balancer\.\nInterruption: nobody can open/,
  );
  await lab.container("ha").stop();
  expect(await readSummary()).toMatch(/^Adds the balancer/);
  await lab.up();

  await deleteFromState("Container::s2");
  expect(await readSummary()).toMatch(/^warning: Replaces s2 in a rolling update/);
  await lab.up();

  await deleteFromState("Network::\\w+");
  expect(await readSummary()).toMatch(
    /^warning: Replaces the network.*\nInterruption: the site is down/,
  );
  await lab.up();
  await lab.succeed("preview", "--expect-no-changes");
});

test.each([
  ["WebApp", "nodes: topology.nodes,", "nodes: topology.nodes.slice(0, 1),"],
  [
    "HaproxyConfig",
    "declaration: plan.declaration,",
    "declaration: { ...plan.declaration, nodes: plan.declaration.nodes.slice(0, 1) },",
  ],
])("another list of nodes for %s is refused before anything changes", async (name, from, to) => {
  const before = await readIds(lab.stack);
  setGreeting(lab, "new");
  lab.edit("index.ts", from, to);
  const { code, output } = await tryUp(lab);
  expect(output).toMatch(new RegExp(`nodes for ${name} lacks s2[^]*planTopology`));
  expect(code).not.toBe(0);
  expect(await readIds(lab.stack)).toEqual(before);
});

test("a resource can wait for site.haproxyConfig, and read its text", async () => {
  const code =
    "return { ...site.outputs, size: site.haproxyConfig.text.apply((text) => text.length) };";
  lab.edit("index.ts", "return site.outputs;", code);
  expect(await lab.shell("npx tsc")).toMatchObject({ code: 0 });
  await lab.up();
  expect(await lab.output<number>("size")).toBeGreaterThan(1000);
});
