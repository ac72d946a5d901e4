/** A lab whose owner edits the program, and what the commands say about each edit. */
import { toPlainText } from "../../../tools/stack/events";
import { LIGHT_LOAD, underLoad } from "../traffic/load";
import { engine, LabCheckout } from "./checkout";
import { commitAll, readHeadlines, runGit, runReview } from "./review";

/** Deploys a lab in a git repository. */
export async function createEditedLab(stack: string, nodeCount: number): Promise<LabCheckout> {
  await removeContainers(stack);
  const lab = await LabCheckout.create(stack);
  await lab.scale(nodeCount);
  runGit(lab.folder, "init", "--quiet");
  commitAll(lab.folder);
  return lab;
}

export async function removeEditedLab(lab: LabCheckout): Promise<void> {
  await removeContainers(lab.stack);
  await lab.remove();
}

/** The owner's containers have no label of the stack, and would keep its network in use. */
async function removeContainers(stack: string): Promise<void> {
  for (const id of Object.values(await readIds(stack))) {
    await engine.getContainer(id).remove({ force: true, v: true });
  }
}

/** By container name without the prefix. */
export async function readIds(stack: string): Promise<Record<string, string>> {
  const prefix = `/${stack}-`;
  const containers = await engine.listContainers({ all: true, filters: { name: [`^${prefix}`] } });
  return Object.fromEntries(containers.map(({ Id, Names }) => [Names[0].slice(prefix.length), Id]));
}

interface PreviewJson {
  steps?: { op: string; urn: string }[];
  diagnostics?: { message: string; severity: string; urn?: string }[];
}

/** @returns the lines of the summary, and the names of the containers that Pulumi would create, replace or delete */
export async function previewEdit(lab: LabCheckout) {
  const output = await lab.succeed("preview", "--json", "--stack", lab.stack);
  const { diagnostics = [], steps = [] } = JSON.parse(output) as PreviewJson;
  const summary = diagnostics.find(({ urn }) => urn?.endsWith("Summary::summary"));
  const names = steps
    .filter(({ op }) => ["create", "replace", "delete"].includes(op))
    .flatMap(({ urn }) => /:Container::(.+)/.exec(urn)?.[1] ?? []);
  return {
    summary: summary ? toPlainText(summary.message).split("\n") : [],
    warnings: diagnostics
      .filter(({ severity }) => severity === "warning")
      .map(({ message }) => message),
    containers: names.sort(),
  };
}

/**
 * Previews, reviews, deploys and commits an edit. The three have to agree, and no request may be lost.
 *
 * @param observe runs during the update
 */
export async function deployEdit<T>(lab: LabCheckout, observe?: () => Promise<T>) {
  const preview = await previewEdit(lab);
  const { code, markdown, stderr } = await runReview(lab.folder, ["HEAD", "--stack", lab.stack]);
  expect({ code, stderr }).toMatchObject({ code: 1 });
  const review = markdown.replaceAll("`", "");
  for (const line of preview.summary) expect(review).toContain(line);

  const before = await readIds(lab.stack);
  let update = "";
  let observed: T | undefined;
  const deploy = async () => {
    [update, observed] = await Promise.all([lab.up(), observe?.()]);
  };
  const { lost } = await underLoad(lab, deploy, LIGHT_LOAD);
  const after = await readIds(lab.stack);
  const changed = Object.keys({ ...before, ...after }).filter(
    (name) => before[name] !== after[name],
  );
  expect(changed.sort()).toEqual(preview.containers);
  expect(lost).toEqual([]);
  commitAll(lab.folder);
  return { ...preview, headline: readHeadlines(markdown)[lab.stack], review, update, observed };
}
