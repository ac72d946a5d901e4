import type { EngineEvent } from "@pulumi/pulumi/automation";
import type * as Marked from "marked" with { "resolution-mode": "import" };
import { readPreviewFacts } from "../../../../tools/review/events";
import { formatReview } from "../../../../tools/review/markdown";
import { isAffected, withoutEffects, type StackReview } from "../../../../tools/review/result";
import { fc } from "../../../support/data/random";

// Jest cannot load the package's ES module.
const { marked } = jest.requireActual<typeof Marked>(
  "../../../../node_modules/marked/lib/marked.umd.js",
);

const TICKS = "```";
const URN = "urn:pulumi:server::lab::";
const CONTAINER = "docker:index/container:Container";

const PREVIEW: NonNullable<StackReview["preview"]> = {
  summary: ["Adds s3. No interruption.", "Changed: nodeCount 2 → 3."],
  isRisky: false,
  warnings: [],
  config: { before: "a\nb\nc\n", after: "a\nb\nc\n  server s3\n" },
  steps: [
    {
      op: "update",
      urn: `${URN}lab:index:HaproxyConfig::haproxy.cfg`,
      type: "HaproxyConfig",
      name: "haproxy.cfg",
      paths: [],
    },
    {
      op: "create",
      urn: `${URN}lab:index:WebApp$${CONTAINER}::s3`,
      type: "Container",
      name: "s3",
      paths: [],
    },
  ],
  text: "+ docker:index/container:Container: (create)",
};
const QUIET = { ...PREVIEW, summary: [], config: { before: "a", after: "a" }, steps: [] };
const SERVER: StackReview = { name: "server", kind: "existing", notes: [], unexamined: [] };

const format = (...stacks: Partial<StackReview>[]) =>
  formatReview({
    base: { name: "main", commit: "0123456789abcdef0123456789abcdef01234567" },
    head: { name: "this checkout" },
    stacks: stacks.map((stack) => ({ ...SERVER, ...stack })),
  });

test.each([
  [QUIET, "Your resources: 1 to replace."],
  [PREVIEW, "Adds s3. No interruption. Your resources: 1 to replace."],
])("a review lists the changes of the user's resources: %#", (preview, headline) => {
  const redis = { urn: `${URN}${CONTAINER}::redis`, type: "Container", name: "redis", paths: [] };
  const text = format({
    preview: { ...preview, steps: [...preview.steps, { op: "replace", ...redis }] },
  });
  expect(text).toContain(`### Stack \`server\`: ${headline}\n`);
  expect(text.match(/^- (To|Adds) .*/gm)).toEqual(["- To replace: redis (Container)."]);
});

test("a review begins with the effect and its cause, then has the diff, and folds the rest", () => {
  expect(format({ name: "dev", kind: "untouched" }, { preview: PREVIEW }))
    .toBe(`<!-- npx scaling-lab review -->
### Stack \`server\`: Adds s3. No interruption.

- Changed: nodeCount 2 → 3.

haproxy.cfg:

${TICKS}diff
@@ -2,2 +2,3 @@
 b
 c
+  server s3
${TICKS}

<details><summary>Pulumi's preview: 1 to create, 1 to update</summary>

${TICKS}diff
+ docker:index/container:Container: (create)
${TICKS}

</details>

### Stack \`dev\`: No change.

<sub>this checkout against a healthy deployment of \`main\` (0123456789ab). Not examined: the running site, files outside of git, and the content of images.</sub>
`);
});

test.each<[string, Partial<StackReview>, string]>([
  ["no step", { preview: QUIET }, "No change."],
  ["an error", { error: "broken" }, "Not examined, because of an error."],
  ["a deleted stack file", { kind: "removed" }, "Not examined, because its file is deleted."],
  [
    "a changed submodule",
    { preview: PREVIEW, unexamined: [{ name: "the submodule web", hasChanged: true }] },
    "Only partly examined.",
  ],
  [
    "an encrypted setting",
    { preview: QUIET, unexamined: [{ name: "the encrypted setting domain", hasChanged: false }] },
    "No change in what was examined.",
  ],
  ["a mounted file", { preview: QUIET, notes: ["db mounts a."] }, "Changes mounted files."],
  [
    "a version that prints no summary",
    { preview: { ...PREVIEW, summary: [] } },
    "Resources: 1 to create, 1 to update.",
  ],
])("the heading for %s", (_what, stack, headline) => {
  expect(format(stack).split("\n")[1]).toBe(`### Stack \`server\`: ${headline}`);
});

test("an interruption is an alert, and the other warnings follow it, each once", () => {
  const event = (severity: string, text: string, urn?: string) =>
    ({
      diagnosticEvent: { severity, urn, message: `<{%reset%}>${text}<{%reset%}>\n` },
    }) as EngineEvent;
  const facts = readPreviewFacts([
    event("warning", "the port is open"),
    event("info", "building"),
    event(
      "warning",
      "Replaces the balancer.\nInterruption: a while.",
      "lab:index:Summary::summary",
    ),
    event("warning", "the port is open"),
  ]);
  expect(format({ preview: { ...PREVIEW, ...facts, steps: PREVIEW.steps } })).toContain(
    ": Replaces the balancer.\n\n> [!WARNING]\n> - Interruption: a while.\n\n" +
      `New warnings:\n\n${TICKS}text\nthe port is open\n${TICKS}\n`,
  );
});

test("long texts of several stacks fit into a comment on GitHub, and all blocks are closed", () => {
  const preview = {
    ...PREVIEW,
    config: { before: "a\n", after: "a server line →\n".repeat(5000) },
    text: "+ line\n".repeat(20_000),
    warnings: Array<string>(20_000).fill("a warning"),
  };
  const text = format({ preview }, { preview }, { preview });
  expect(Buffer.byteLength(text)).toBeLessThanOrEqual(65_536);
  expect(text.match(/^… shortened, because a comment cannot be longer$/gm)).toHaveLength(9);
  expect(text.match(/^`{3,}/gm)).toHaveLength(18);
});

test("users' text adds no markup, link or mention", async () => {
  const pieces = ["`", "```", "\n", " ", "<img src=x>", "</details>", "[a](b)", "@team", "#1"];
  const more = ["*", "_", "~~", "https://a.example", "www.a.example", "\\", "&lt;", "# ", "a", "."];
  const texts = fc.array(fc.constantFrom(...pieces, ...more)).map((parts) => parts.join(""));
  const render = (text: string) => {
    const summary = [`Adds ${text}.`, `Changed: ${text}.`];
    const config = { before: "a\n", after: `${text}\n` };
    const preview = { ...PREVIEW, summary, config, text: `+ ${text}`, warnings: [`w ${text}`] };
    const html = marked.parse(format({ preview, notes: [`db mounts ${text}`] }), { async: false });
    return html.replace(/<code[^>]*>[^<]*<\/code>/g, "");
  };
  const listTags = (html: string) => html.match(/<\/?\w+/g);
  const expected = listTags(render("b"));
  const property = fc.property(texts, (text) => {
    const outsideOfCode = render(`b${text}`);
    expect(listTags(outsideOfCode)).toEqual(expected);
    expect(outsideOfCode).not.toMatch(/@team|#1|www\./);
  });
  await fc.assert(property, { numRuns: 300 });
});

test("the repair of a broken base counts as a change, and claims no effect", () => {
  const preview = { ...PREVIEW, warnings: ["not validated"] };
  const review = withoutEffects({ ...SERVER, preview }, "nodeCount: got 0");
  expect(isAffected(review)).toBe(true);
  expect(format(review)).toMatch(/effect is unknown[^]*nodeCount: got 0[^]*not validated/);
  expect(format(review)).not.toMatch(/s3|No interruption/);
});
