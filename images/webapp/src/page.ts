/** The hue of a node's colour, 0 to 359. The golden angle keeps the colours of s1, s2, s3, … far apart. */
export function hueOf(name: string): number {
  const [, word, number] = /^(.*?)(\d*)$/s.exec(name)!;
  const start = [...word].reduce((sum, character) => sum + character.codePointAt(0)!, 100);
  return Math.round(start + Number(number) * 137.508) % 360;
}

/** The page's script. Shows the JSON that other clients get, and which node handles each request. */
const SCRIPT = `
const hueOf = ${hueOf.toString()};
const headers = { accept: "application/json" };
const ask = async (credentials) =>
  (await fetch("/", { credentials, cache: "no-store", headers })).json();
const paint = (element, hue) => element.style.setProperty("--hue", hue);

ask("same-origin").then((answer) => {
  for (const part of document.querySelectorAll("[id]")) part.textContent = answer[part.id];
  paint(document.body, hueOf(answer.tag));
  document.title = answer.tag;
});

const [button] = document.getElementsByTagName("button");
button.addEventListener("click", async () => {
  if (button.ariaDisabled) return;
  const answers = document.querySelector("[role=status]");
  answers.textContent = "";
  // A disabled button would lose the keyboard's focus.
  button.ariaDisabled = "true";
  for (let i = 0; i < 20; i++) {
    const made = document.createElement("span");
    made.textContent = await ask("omit").then(({ tag }) => tag, () => "no answer");
    paint(made, hueOf(made.textContent));
    answers.append(made);
  }
  button.ariaDisabled = null;
});
`;

const STYLE = `
:root { color-scheme: light dark; font: 1.125rem/1.5 system-ui, sans-serif; }
body { margin: 0; }
header, button, span { background: oklch(45% 0.13 var(--hue, 0)); color: #fff; }
header, main { padding: 1.5rem max(1.25rem, 50vw - 21rem); overflow-wrap: anywhere; }
h1 { font-size: clamp(3rem, 18vw, 7rem); line-height: 1; margin: 0; }
p { margin: .5rem 0; }
button { font: inherit; padding: .4em 1em; border: 0; border-radius: .3rem; cursor: pointer; }
span { display: inline-block; margin: .15rem; padding: .1rem .5rem; border-radius: .3rem; }
`;

/** What browsers get. The page is the same for all nodes and visitors. */
export const PAGE = `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>scaling-lab</title>
<link rel="icon" href="data:,">
<style>${STYLE}</style>
<header>
<h1 id="tag">…</h1>
<p>answers from <b id="ip"></b>, host name <b id="host"></b></p>
</header>
<main>
<p>Views of this session on this node: <b id="sessionViews"></b></p>
<p>HAProxy's cookie SERVERID keeps a browser on its node. Requests without a cookie go to the next node.</p>
<button>Send 20 requests without a cookie</button>
<p role="status"></p>
</main>
<script>${SCRIPT}</script>
</html>
`;
