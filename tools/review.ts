import { writeFileSync } from "node:fs";
import { formatReview } from "./review/markdown";
import { previewOnBase } from "./review/preview";
import { isAffected } from "./review/result";
import { command } from "./cli/command";
import { UsageError } from "./cli/usageError";
import { EVERY_KIND } from "./cli/scope";

export default command({
  about: "Describes in Markdown what a commit changes in a deployed site.",
  details:
    "For each stack, previews the head as if commit BASE were deployed. It runs the program of both commits, but no resource is created. " +
    "Exit codes: 0 no changes, 1 changes, 2 error.",
  supports: {
    ...EVERY_KIND,
    program: {
      instead: "To see what a commit changes, check it out, then run: npx pulumi preview --diff",
    },
  },
  touches: ["files"],
  operands: "BASE",
  options: {
    stack: { value: "NAME", isRepeated: true, about: "a stack to review; by default all" },
    head: { value: "REF", about: "commit to preview; by default the files of this checkout" },
    output: { value: "FILE", about: "file for the Markdown; by default the terminal" },
  },
  failed: 2,
  async run({ head, output, stack }, [base, ...extra]) {
    if (base === undefined || extra.length > 0) throw new UsageError("expected one commit, BASE");
    const log = (line: string) => console.error(`→ ${line}`);
    const review = await previewOnBase({ base, head, stacks: stack }, log);
    const markdown = formatReview(review);
    if (output === undefined) process.stdout.write(markdown);
    else writeFileSync(output, markdown);
    const errors = review.stacks.flatMap(({ error }) => error ?? []);
    for (const error of errors) console.error(`\n${error}`);
    if (errors.length > 0) return 2;
    return review.stacks.some(isAffected) ? 1 : 0;
  },
});
