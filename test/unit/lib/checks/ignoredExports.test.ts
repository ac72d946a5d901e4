import { listIgnoredExports } from "../../../../lib/checks/ignoredExports";

const inProgram = (code: string) =>
  listIgnoredExports(`/**\n * The lab. */\nexport = main;\n${code}\n`);

test.each([
  'export const course = "AIT";',
  "  export let count = 1;",
  "export { course };",
  'export * from "./more";',
  "export default { course };",
  "export async function read() {}",
  "module.exports.course = 1;",
])("`%s` gets a warning with its line and the remedy", (code) => {
  expect(inProgram(code)).toEqual([expect.stringMatching(/^index.ts:4: .* return it from main/)]);
});

test.each([
  "export type Name = string;",
  "export interface Args {}",
  "// export const a = 1;",
  "/*\nexport const a = 1;\n*/",
  "const file = `\nexport const a = 1;\n`;",
])("%j gets none", (code) => {
  expect(inProgram(code)).toEqual([]);
});

test("without `export =`, exports are outputs", () => {
  expect(listIgnoredExports("export const site = main();")).toEqual([]);
});
