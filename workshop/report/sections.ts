/** The generated parts of the report, as Markdown. The student's report.md links to them. */
import { existsSync, readFileSync } from "node:fs";
import { basename, join } from "node:path";
import { formatMarkdownTable } from "../../tools/cli/table";
import { project } from "../../tools/setup/paths";
import { listSnapshots, type EvidenceSnapshot } from "../cluster/evidence";
import { formatConditions, HEADER, listRows, readMeasurements } from "../cluster/measurement";
import { STEPS } from "../cluster/steps";
import { EXERCISES, findExercise } from "../exercises/catalog";
import { readProgress, type ExerciseProgress } from "../exercises/progress";

export const TASKS = [...new Set(STEPS.map(({ task }) => task))];

/** Short files that show the point of their task are quoted. The report only links to the others. */
const QUOTED = /\.(members\.txt|serf\.log|nodes\.txt|haproxy\.cfg)$/;

export const isStatsPage = (path: string) => path.endsWith(".stats.html");
export const screenshotOf = (statsPage: string) => statsPage.replace(/html$/, "png");

export const listEvidence = (task: number): string[] =>
  STEPS.filter((step) => step.task === task)
    .flatMap(listSnapshots)
    .flatMap(({ paths }) => paths)
    .filter((path) => !path.endsWith(".png"));

/** The suffix of a file name, such as `s1.log`. */
const labelOf = (path: string) => basename(path).replace(/^[^.]+\./, "");

function quoteFile(path: string): string {
  const lines = readFileSync(join(project, path), "utf8").split("\n").filter(Boolean);
  const isConfig = path.endsWith(".cfg");
  const shown = isConfig ? lines.filter((line) => /^\s*server\s/.test(line)) : lines;
  const caption = `${isConfig ? "The servers in " : ""}${labelOf(path)}:`;
  if (shown.length === 0) return `${caption} none.`;
  return `${caption}\n\n${shown.map((line) => `    ${line}`).join("\n")}`;
}

function formatStatsPage(page: string, folder: string): string {
  const screenshot = screenshotOf(page);
  return existsSync(join(folder, screenshot))
    ? `![HAProxy's stats page](<../${screenshot}>)`
    : `[HAProxy's stats page](<../${page}>)`;
}

function formatSnapshot({ title, paths }: EvidenceSnapshot, folder: string): string {
  const files = paths.filter((path) => !isStatsPage(path) && !path.endsWith(".png"));
  const links = files.map((path) => `[${labelOf(path)}](<../${path}>)`);
  return [
    `#### ${title}`,
    ...paths.filter(isStatsPage).map((path) => formatStatsPage(path, folder)),
    ...files.filter((path) => QUOTED.test(path)).map(quoteFile),
    ...(links.length > 0 ? [`Files: ${links.join(", ")}`] : []),
  ].join("\n\n");
}

const formatMissing = (id: string) => `Nothing yet. Run \`npx scaling-lab exercise ${id}\`.`;

/** @param folder has the report and the screenshots */
export function formatTask(task: number, folder: string): string {
  const parts = STEPS.filter((step) => step.task === task).flatMap((step) => {
    const snapshots = listSnapshots(step).map((snapshot) => formatSnapshot(snapshot, folder));
    const heading = `### ${findExercise(step.id)!.title}`;
    return [heading, ...(snapshots.length > 0 ? snapshots : [formatMissing(step.id)])];
  });
  return parts.join("\n\n");
}

export function formatMeasurements(): string {
  const parts = readMeasurements().flatMap((measurement, i) => [
    `### Measurement ${i + 1}, ${measurement.at.slice(0, 16).replace("T", " ")} UTC`,
    formatMarkdownTable(HEADER, listRows(measurement)),
    formatConditions(measurement),
  ]);
  return parts.join("\n\n") || formatMissing("measure");
}

const formatMinutes = ({ began, solved }: ExerciseProgress = {}) =>
  began && solved && solved > began ? String(Math.ceil((solved - began) / 60_000)) : "";

export function formatExercises(): string {
  const progress = readProgress();
  const shown = EXERCISES.filter(({ id, isOptional }) => !isOptional || progress[id]);
  const results = shown.map(({ id, title }) => [
    `${id}: ${title}`,
    progress[id]?.solved ? "yes" : "no",
    formatMinutes(progress[id]),
  ]);
  const predictions = shown.flatMap(({ id, questions }) => {
    const { predicted = [], happened = [] } = progress[id] ?? {};
    return predicted.map((answer, i) => [id, questions[i], answer, happened.at(i) ?? ""]);
  });
  const tables = [formatMarkdownTable(["Exercise", "Solved", "Minutes"], results)];
  if (predictions.length > 0) {
    tables.push(formatMarkdownTable(["Exercise", "Question", "Predicted", "Result"], predictions));
  }
  return tables.join("\n\n");
}
