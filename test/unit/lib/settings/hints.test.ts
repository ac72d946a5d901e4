import { formatSet, formatUnset } from "../../../../lib/settings/hints";
import { nameArguments } from "../../../../lib/settings/siteArguments";

test.each([
  [
    formatSet("nodeCount", 3),
    "npx pulumi config set nodeCount 3",
    "set the argument replicas to 3",
  ],
  [
    formatSet("appSecrets.NAME", "VALUE", { isSecret: true }),
    "npx pulumi config set --secret --path appSecrets.NAME VALUE",
    "set the argument secrets.NAME to VALUE",
  ],
  [
    formatUnset("nodePorts", { stack: "dev", deploys: true }),
    "npx pulumi config rm nodePorts --stack dev && npx pulumi up --stack dev",
    "remove the argument settings.nodePorts",
  ],
])("the hint %j also has a form for a component", (hint, command, instruction) => {
  expect(hint).toBe(command);
  expect(nameArguments(hint)).toBe(instruction);
});
