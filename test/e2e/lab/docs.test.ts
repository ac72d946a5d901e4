/** Runs the commands of the README and the reference. package.test.ts runs those of the guides. */
import { commandsIn } from "../../support/manual/commandsIn";
import { isRun, LabReader } from "../../support/manual/labReader";

let reader: LabReader;
beforeAll(async () => {
  reader = await LabReader.create("e2e-docs");
});
afterAll(() => reader.remove());

test.each([
  ["README.md", ["README.md"]],
  ["the reference", ["docs/reference.md", "docs/lab-images.md", "docs/requests.md"]],
])("the commands of %s work", (_, files) => {
  const commands = files.flatMap((file) => commandsIn(file));
  expect(commands.filter(isRun).length).toBeGreaterThan(4);
  reader.returnToCheckout();
  return reader.runCommands(commands);
});
