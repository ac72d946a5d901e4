import type { ShownStep, UpdateStory } from "../pageData";
import { byId, drawList, element, setText } from "./dom";

/** Colour alone must not carry the status. */
const MARKS: Record<ShownStep["status"], string> = {
  done: "✓",
  current: "▸",
  failed: "✕",
  skipped: "–",
  pending: "○",
};

function renderStep({ label, status }: ShownStep): HTMLElement {
  const mark = element("span", MARKS[status]);
  mark.role = "img";
  mark.ariaLabel = status;
  const item = element(
    `li.${status}`,
    mark,
    ` ${label}${status === "skipped" ? " (skipped)" : ""}`,
  );
  if (status === "current") item.ariaCurrent = "step";
  return item;
}

export function drawUpdate(story?: UpdateStory): void {
  byId("update").hidden = !story;
  if (!story) return setText("update-title", "");
  const { at, explanation = "", notes, rates, reason = "", state, steps, title } = story;
  byId("update").className = state;
  setText("update-title", title);
  setText("update-time", at ? new Date(at).toLocaleString() : "");
  drawList("steps", steps, renderStep);
  setText("explanation", explanation);
  drawList("rates", rates, ({ label, rate }) => element("li", `${label}: `, element("b", rate)));
  setText("reason", reason);
  drawList("notes", notes, (note) => element("p", note));
}
