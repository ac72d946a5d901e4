/** Runs the commands of docs/lab.md in order, with the course's own solution. */
import { readFileSync } from "node:fs";
import { scenario } from "../../../support/jest/scenario";
import { parseCommands } from "../../../support/manual/commandsIn";
import { LabReader } from "../../../support/manual/labReader";

let reader: LabReader;
beforeAll(async () => {
  reader = await LabReader.create("e2e-lesson");
});
afterAll(() => reader.remove());

scenario("the course in docs/lab.md works", (test) => {
  for (const section of readFileSync("docs/lab.md", "utf8").split(/^(?=## )/m)) {
    const [heading] = section.split("\n");
    test.step(`the commands of the section ${heading} work`, () =>
      reader.runCommands(parseCommands(section)));
  }
});
