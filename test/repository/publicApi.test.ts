/** What the package promises to a Pulumi program. test/e2e/sdk/slow/library.test.ts uses the installed package. */
import { readFileSync } from "node:fs";
import ts from "typescript";
import { generateTypes, TYPES_FILE } from "../../workshop/types";

const types = readFileSync(TYPES_FILE, "utf8");

test("sdk/index.d.ts is what `npm run format` generates", () => {
  expect(types).toBe(generateTypes());
});

test("an editor finds a description for each setting of a component", () => {
  const program = ts.createProgram([TYPES_FILE], {
    noResolve: true,
    types: [],
    lib: ["lib.es5.d.ts"],
  });
  const checker = program.getTypeChecker();
  const aliases = program.getSourceFile(TYPES_FILE)!.statements.filter(ts.isTypeAliasDeclaration);
  const settings = checker.getTypeAtLocation(
    aliases.find(({ name }) => name.text === "SiteSettings")!,
  );
  const texts = settings
    .getProperties()
    .map((key) => ts.displayPartsToString(key.getDocumentationComment(checker)));
  expect(texts).toContain("Whether a cookie keeps a client on the same node.");
  expect(texts.filter((text) => text === "" || text.includes("]("))).toEqual([]);
});

test("the manual lists each argument and output", () => {
  const parts = types.matchAll(/(?:interface \w*SiteArgs|class SiteComponent) [^]*?^}/gm);
  const members = [...parts].flatMap(([part]) => [
    ...part.matchAll(/^\t(?:readonly )?(\w+)\??:/gm),
  ]);
  const listed = readFileSync("docs/your-program.md", "utf8").matchAll(/^\| `(\w+)`/gm);
  const namesOf = (matches: Iterable<string[]>) => [...matches].map(([, name]) => name).sort();
  expect(namesOf(listed)).toEqual(namesOf(members));
});
