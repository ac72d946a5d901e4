// Rejects home-made terms in documents, comments and messages. Arguments limit the check to files or folders.
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync } from "node:fs";
import process from "node:process";

/** Each pattern, with the standard term to write instead. */
const TERMS = [
  [/\banswer(s|ed|ing)? (with )?(status )?[1-5](\d\d|xx)\b/, "returns 500"],
  [/\b(no|slow|HTTP|without an|every|each) answers?\b/, "response"],
  [/\bpresent (version|image|node|container|one|setting)s?\b/, "current"],
  [/\b(keeps?|kept) ending\b/, "keeps crashing"],
  [/\b(process|container|program|node|application|HAProxy) (ends|has ended)\b/, "exits"],
  [/\b(is|are) not well\b/, "is unhealthy"],
  [/\bit is over\b/, "resolved"],
  [/\bvisitors decide\b|\bversion is worse\b/, "canary check"],
  [/\b(the|an|another|this|its) entrance\b/, "the shared proxy"],
  [/\b(the|an) authority\b/, "the certificate authority"],
  [/\b(a|the) proofs?\b/, "ACME challenge"],
  [/\bready-made\b/, "prebuilt"],
  [/\bvolumes? without (a )?names?\b|\bunnamed volume/, "anonymous volume"],
  [/\b(an|for|with|of|the) own \w+|\bown lines\b/, "your application, custom rules"],
  [/\b(added|made) by hand\b|\bhand-made\b/, "manually added"],
  [/\bmoves? in\b(?!to)|\bformer (site|container)s?\b/, "migration, original containers"],
  [/\b(bring|brings|brought) (it |them )?back\b/, "restore"],
  [/\bsets? (it |them )?aside\b/, "park"],
  [/\brooms of the house\b/, "repository layout"],
].map(([pattern, term]) => [new RegExp(pattern, "i"), term]);

/** The first words of a comment that does not name its subject. */
const VAGUE_SUBJECT = /(^\s*(\/\/|\/\*\*|#)|\/\*\*\n\s*\*) (It|Its|They|Their|Those|That of) /;

/** Generated files, and the files of the node images, in which a changed comment would replace every node. */
const SKIPPED =
  /package-lock|\.(png|snap|sum|mod)$|checkWording|^images\/(base|webapp)\/(?!src)|^images\/webapp\/src\/page/;

const listed = ["ls-files", "--cached", "--others", "--exclude-standard", ...process.argv.slice(2)];
const files = execFileSync("git", listed, { encoding: "utf8" }).split("\n");

for (const file of files.filter((name) => existsSync(name) && !SKIPPED.test(name))) {
  const lines = readFileSync(file, "utf8").split("\n");
  lines.forEach((line, index) => {
    const report = (problem) => {
      process.stderr.write(`${file}:${index + 1}: ${problem}\n`);
      process.exitCode = 1;
    };
    for (const [pattern, term] of TERMS) {
      const [found] = pattern.exec(line) ?? [];
      if (found) report(`write "${term}" instead of "${found}"`);
    }
    const isFirstLine = !/^\s*(\/\/|#)/.test(lines[index - 1] ?? "");
    const start = line.trim() === "/**" ? `/**\n${lines[index + 1]}` : line;
    if (!file.endsWith(".md") && isFirstLine && VAGUE_SUBJECT.test(start)) {
      report("begin the comment with its subject, not with a pronoun");
    }
  });
}
