import { SmallProgram } from "../../support/projects/smallProgram";

test("npx pulumi also runs a program that is no function, and its errors fail the update", async () => {
  const program = await SmallProgram.create({ "index.ts": 'export const said: string = "hi";' });
  try {
    expect(await program.up()).toContain('said: "hi"');
    program.write("index.ts", 'throw new Error("broken here");');
    const failed = await program.run("up --yes --skip-preview");
    expect(failed).toMatch(/error: [^]*broken here[^]* 1 errored/);
  } finally {
    program.remove();
  }
});
