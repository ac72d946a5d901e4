import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { stringify } from "yaml";
import { SETTINGS } from "../../../lib/settings/settings";
import { formatReview, type ReviewResult } from "../../../tools/review/markdown";
import { parsePreviewEvents } from "../../../tools/review/preview";
import { takeSettings } from "../../../tools/review/version";
import { SECRET_KEYS } from "../../support/secrets";

const TICKS = "```";
const URN = "urn:pulumi:dev::lab::lab:index:Site$lab:index:Part::";

const findings: ReviewResult = {
  base: { name: "main", commit: "0123456789abcdef0123456789abcdef01234567" },
  head: { name: "this checkout" },
  config: { before: "a\nb\nc\n", after: "a\nb\nc\n  server s3\n" },
  steps: [
    { op: "update", urn: `${URN}haproxy.cfg`, type: "lab:index:HaproxyConfig" },
    {
      op: "replace",
      urn: `${URN}ha`,
      type: "docker:index/container:Container",
      keys: ["image"],
    },
    { op: "create", urn: `${URN}s3`, type: "docker:index/container:Container" },
  ],
  unchanged: 1,
  warnings: [],
  text: "+ docker:index/container:Container: (create)",
};

test("a comment has a summary, the diff of haproxy.cfg, the resources and the collapsed preview", () => {
  expect(formatReview(findings)).toBe(`<!-- npx scaling-lab review -->
### 1 to create, 1 to update, 1 to replace, 1 unchanged; haproxy.cfg +1 −0 lines

\`this checkout\` against \`main\` (0123456789ab)

#### haproxy.cfg

${TICKS}diff
@@ -1,3 +1,4 @@
 a
 b
 c
+  server s3
${TICKS}

#### Resources

| operation | resource | type | because of |
| --- | --- | --- | --- |
| create | \`s3\` | \`docker:index/container:Container\` |  |
| replace | \`ha\` | \`docker:index/container:Container\` | \`image\` |
| update | \`haproxy.cfg\` | \`lab:index:HaproxyConfig\` |  |

<details><summary>The whole preview</summary>

${TICKS}diff
+ docker:index/container:Container: (create)
${TICKS}

</details>
`);
});

test("without a change, a comment has only the summary", () => {
  const config = { before: "a\n", after: "a\n" };
  expect(formatReview({ ...findings, config, steps: [], text: "" })).toMatch(
    /\n### 1 unchanged; haproxy\.cfg unchanged\n\n.* against .*\n$/,
  );
});

test("the warnings of the preview come first, each once, also if nothing changes", () => {
  const event = (severity: string, text: string) =>
    JSON.stringify({ diagnosticEvent: { severity, message: `<{%reset%}>${text}<{%reset%}>\n` } });
  const lines = [
    event("warning", "the port is open"),
    event("info", "building"),
    event("warning", "the balancer is replaced"),
    event("warning", "the port is open"),
  ];
  expect(formatReview({ ...findings, ...parsePreviewEvents(lines.join("\n")) })).toContain(
    `(0123456789ab)\n\n#### Warnings\n\n${TICKS}text\nthe port is open\nthe balancer is replaced\n${TICKS}\n`,
  );
});

test("long texts are truncated, so that a comment fits on GitHub, and all blocks are closed", () => {
  const text = formatReview({
    ...findings,
    config: { before: "", after: "a server line\n".repeat(20_000) },
    text: "+ line\n".repeat(20_000),
    warnings: Array<string>(20_000).fill("a warning"),
  });
  expect(text.length).toBeLessThanOrEqual(65_536);
  expect(text.match(/^… shortened, because a comment cannot be longer$/gm)).toHaveLength(3);
  expect(text.match(/^`{3,}/gm)).toHaveLength(6);
});

test("a text that contains a code fence gets a longer fence", () => {
  const text = formatReview({ ...findings, text: "a\n```\nb" });
  expect(text).toContain("````diff\na\n```\nb\n````");
});

test("a version's settings keep their values, and each secret becomes a digest of its ciphertext", () => {
  const folder = mkdtempSync(join(tmpdir(), "review-"));
  writeFileSync(join(folder, "shop"), "");
  const take = (secure: string) => {
    const config = {
      "lab:nodeCount": 3,
      "lab:app": "shop",
      "lab:domain": "shop.example",
      "lab:appEnv": { PLAIN: "a", KEY: { secure } },
      "lab:tlsCertificate": { secure },
    };
    writeFileSync(join(folder, "Pulumi.dev.yaml"), stringify({ config, encryptionsalt: "v1:a" }));
    return JSON.parse(takeSettings(folder)) as object;
  };
  const first = take("v1:a:b");
  expect(first).toEqual({
    "lab:nodeCount": { value: "3", secret: false },
    "lab:app": { value: "shop", secret: false },
    "lab:domain": { value: "shop.example", secret: false },
    "lab:appEnv": {
      value: expect.stringMatching(/^\{"PLAIN":"a","KEY":"\w{16}"\}$/) as string,
      secret: true,
    },
  });
  // The stack file is deleted, because Pulumi could not read it with the empty passphrase.
  expect(existsSync(join(folder, "Pulumi.dev.yaml"))).toBe(false);
  expect(take("v1:a:b")).toEqual(first);
  expect(take("v1:a:c")).not.toEqual(first);
  rmSync(folder, { recursive: true });
});

test.each(SECRET_KEYS)("the value that stands in for %s is valid", (key) => {
  const { check, read, type } = SETTINGS[key];
  const secret = { secure: "v1:a:b" };
  const config = { [`lab:${key}`]: type === "object" ? { name: secret } : secret };
  const folder = mkdtempSync(join(tmpdir(), "review-"));
  writeFileSync(join(folder, "Pulumi.dev.yaml"), stringify({ config }));
  const settings = JSON.parse(takeSettings(folder)) as Record<string, { value: string }>;
  rmSync(folder, { recursive: true });
  const problems = Object.values(settings).flatMap(({ value }) => check(read(value)) ?? []);
  expect(problems).toEqual([]);
});
