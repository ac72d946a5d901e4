/** Builds the page's elements. Names and logs are untrusted, so a string is only ever inserted as text. */

export const byId = (id: string) => document.getElementById(id)!;

/** @param selector a tag, and optionally its classes, such as `li.problem` */
export function element(selector: string, ...children: (Node | string)[]): HTMLElement {
  const [tag, ...classes] = selector.split(".");
  const created = document.createElement(tag);
  created.classList.add(...classes);
  created.append(...children);
  return created;
}

/** Leaves an unchanged text alone, because a screen reader announces each change of a live region. */
export function setText(id: string, text: string): void {
  if (byId(id).textContent !== text) byId(id).textContent = text;
}

const drawn = new Map<string, string>();

/** Redraws an element only if its entries have changed, so that its text can be selected. */
export function drawList<T>(id: string, entries: T[], render: (entry: T) => Node): void {
  const key = JSON.stringify(entries);
  if (drawn.get(id) === key) return;
  drawn.set(id, key);
  byId(id).replaceChildren(...entries.map((entry) => render(entry)));
}

export const formatTime = (at: number) => new Date(at).toLocaleTimeString("en-GB");

export const formatRequests = (rate: number) =>
  `${rate.toFixed(0)} ${rate.toFixed(0) === "1" ? "request" : "requests"}/s`;

export const formatErrors = (errors: number) =>
  errors === 0 ? "no errors" : `${errors.toFixed(errors < 10 ? 1 : 0)} errors/s`;
