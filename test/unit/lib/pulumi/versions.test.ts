import { TESTED_CLI, TESTED_SDK } from "../../../../lib/pulumi/versions";
import { CLI_VERSION } from "../../../../tools/launcher/findCli";

test("messages name the versions of Pulumi that are installed", () => {
  expect(TESTED_CLI).toBe(CLI_VERSION);
  expect(jest.requireActual("@pulumi/pulumi/package.json")).toHaveProperty("version", TESTED_SDK);
});
