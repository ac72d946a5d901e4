/** Messages and generated files name pages of the manual, which must keep their topics. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";

/** Headings that messages quote, or that begin the topic for which a message or a file names the page. */
const TOPICS: Record<string, string[]> = {
  architecture: ["Repository layout", "Pulumi's internals"],
  lab: ["The course", "Change and repair the finished lab"],
  pulumi: ["The state"],
  reference: ["Settings", "Commands"],
  review: ["A comment on each pull request"],
  security: ["A public site"],
  swarm: ["Several machines", "From one machine to several"],
  switching: ["PHP-FPM and uWSGI", "If the switch is refused"],
  troubleshooting: ["Pulumi's state is lost"],
  upgrading: ["Move to a separate folder"],
  "your-app": ["Your application", "Behind the balancer"],
};

function listHeadings(page: string): string[] {
  const text = readFileSync(`docs/${page}.md`, "utf8");
  return [...text.matchAll(/^#+ (.+)$/gm)].map(([, heading]) => heading);
}

/** The files that contain a text, without the tests and the documents. */
function readSourcesWith(text: string): string {
  const args = ["grep", "-lF", text, "--", ":!test", ":!*.md"];
  const files = execFileSync("git", args, { encoding: "utf8" }).trim().split("\n");
  return files.map((file) => readFileSync(file, "utf8")).join("\n");
}

test.each(Object.entries(TOPICS))("docs/%s.md keeps its topics", (page, headings) => {
  expect(listHeadings(page)).toEqual(expect.arrayContaining(headings));
});

test("each heading that a message quotes is in TOPICS", () => {
  const source = readSourcesWith("pathOfPage(");
  const links = [...source.matchAll(/"([^"]+)" in:?\s+\$\{pathOfPage\("(.+?)"\)/g)];
  // A link in another form would go unchecked.
  expect(links).toHaveLength(source.match(/pathOfPage\(/g)!.length);
  for (const [, heading, page] of links) expect(TOPICS[page]).toContain(heading);
});

test("the package has every page of the manual, with its images", () => {
  const report = execFileSync("npm", ["pack", "--dry-run", "--json"], { encoding: "utf8" });
  const manual = execFileSync("git", ["ls-files", "docs/*.md", "docs/images"], {
    encoding: "utf8",
  });
  const others = ["README.md", "CHANGELOG.md", "CONTRIBUTING.md", "test/promises.md"];
  const paths = [...manual.trim().split("\n"), ...others];
  expect(paths.filter((path) => !report.includes(`"${path}"`))).toEqual([]);
});

test("each page that the source names exists", () => {
  for (const [, page] of readSourcesWith("docs/").matchAll(/\bdocs\/([\w-]+)\.md/g)) {
    expect(listHeadings(page)).not.toEqual([]);
  }
});
