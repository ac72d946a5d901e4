/** Applies the edits of docs/change-the-lab.md as they are written. editedProgram.test.ts has further edits. */
import { readFileSync } from "node:fs";
import type { LabCheckout } from "../../../support/lab/checkout";
import {
  createEditedLab,
  deployEdit,
  previewEdit,
  readIds,
  removeEditedLab,
} from "../../../support/lab/editedLab";
import { countResponsesByNode, get, inContainer, portOf } from "../../../support/lab/observe";
import { ANNOUNCED } from "../../../support/lab/spareBalancer";
import { parseCommands } from "../../../support/manual/commandsIn";

const SECTIONS = readFileSync("docs/change-the-lab.md", "utf8").split(/^## /m);
const ROLLOUT = "Replaces s1 and s2 in a rolling update.";
const CHECKED =
  "The new version is checked on spare1 and spare2 first, without any resource transforms.";

let lab: LabCheckout;
beforeAll(async () => {
  lab = await createEditedLab("e2e-manual-edits", 2);
});
afterAll(() => removeEditedLab(lab));

/** Applies each diff of a section to the last file that is named above it, runs its commands, and deploys the result. */
async function follow(heading: string) {
  const section = SECTIONS.find((text) => text.startsWith(`${heading}\n`))!;
  for (const block of section.matchAll(/^```diff\n([^]*?)^```/gm)) {
    const [, diff] = block;
    const textAbove = section.slice(0, block.index);
    const namedFiles = [...textAbove.matchAll(/`([\w./]+\.(?:ts|hbs))`/g)];
    const [, file] = namedFiles.at(-1)!;
    const without = (lines: RegExp) => diff.replace(lines, "").replace(/^./gm, "");
    lab.edit(file, without(/^\+.*\n/gm), without(/^-.*\n/gm));
  }
  for (const command of parseCommands(section)) {
    await lab.succeed(...command.replace("npx pulumi ", "").split(" "), "--stack", lab.stack);
  }
  return deployEdit(lab);
}

const getPage = () =>
  fetch(`http://127.0.0.1:${portOf(lab, "httpPort")}/`, { headers: { connection: "close" } });
const readGreeting = async () => ((await (await getPage()).json()) as { hello: string }).hello;

test("preview, review and update agree on each edit, and a broken variable replaces no node", async () => {
  const response = await follow("The response");
  expect(response.headline).toBe(`${ROLLOUT} No interruption.`);
  expect(response.summary).toContain("Changed: images/webapp/src/app.ts.");
  expect(await readGreeting()).toBe("class");

  const template = await follow("The template");
  expect(template.summary).toEqual([
    "Reloads HAProxy with a changed haproxy.cfg. No interruption.",
    "Changed: lib/haproxy/haproxy.cfg.hbs.",
    ANNOUNCED,
  ]);
  expect(template.update).toContain("Done: reloaded HAProxy.");
  expect((await getPage()).headers.get("x-course")).toBe("scaling");

  await follow("A second backend");
  expect((await get(portOf(lab, "httpPort"), "/api")).body).toBe("api");

  await follow("A value in the template");
  expect((await getPage()).headers.get("x-course")).toBe(`scaling-${lab.stack}`);

  const weight = await follow("A weight");
  expect(weight.headline).toBe(template.headline);
  const { s1, s2 } = await countResponsesByNode(lab, 200);
  expect(s1 / s2).toBeCloseTo(3, 0);

  const variable = await follow("A node's variable");
  expect(variable.summary).toEqual([
    `${ROLLOUT} No interruption.`,
    "Changed: components/webapp.ts.",
    CHECKED,
  ]);
  expect(variable.update).toContain("Done: replaced s1 and s2.");
  expect(await readGreeting()).toBe("bonjour");

  const container = await follow("Another container");
  expect(container).toMatchObject({
    summary: [],
    containers: ["toolbox"],
    headline: "Your resources: 2 to create.",
  });
  expect(container.review).toContain("To create: debian (RemoteImage) and toolbox (Container).");
  expect(await inContainer(lab, "s1", "getent", "hosts", "toolbox")).toContain("toolbox");

  const key = await follow("A config key");
  expect(key.headline).toBe(`${ROLLOUT} That causes no interruption.`);
  expect(key.summary.slice(1)).toEqual([
    "Changed: components/webapp.ts and my:greeting.",
    CHECKED,
    "This summary does not cover debian and toolbox.",
  ]);
  expect(await readGreeting()).toBe("ciao");
  expect(await previewEdit(lab)).toMatchObject({ summary: [], containers: [] });

  const ids = await readIds(lab.stack);
  await lab.configure("readyTimeout", 10);
  lab.edit("components/webapp.ts", "const envs = [", '$&"NODE_OPTIONS=--max-old-space=256", ');
  await expect(lab.up()).rejects.toThrow(/--max-old-space[^]*No node was replaced/);
  expect(await readIds(lab.stack)).toEqual(ids);
  expect(await readGreeting()).toBe("ciao");
}, 2_400_000);
