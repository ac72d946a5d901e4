import { PUBLIC_SALT } from "../../lib/settings/passphrase";
import { readStackFile } from "../../lib/settings/pulumiFiles";

// With the salt of a private passphrase, nobody else could start a new clone.
test("the clone's stack has the public salt", () => {
  expect(readStackFile("dev", ".").encryptionsalt).toBe(PUBLIC_SALT);
});
