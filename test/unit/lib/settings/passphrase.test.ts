import { hasPublicPassphrase, PUBLIC_SALT } from "../../../../lib/settings/passphrase";

/** Pulumi has generated these for the empty passphrase, and for `mine`. */
const EMPTY = {
  encryptionsalt: "v1:IuAZEQHc/KU=:v1:JFpIXcJRkSwA585s:32qGpDT4wJje1wJBy3p0GlxpCYEPoA==",
};
const MINE = {
  encryptionsalt: "v1:YjIIPLXvouc=:v1:LUuQm+HxwXnPRU8d:bZdmal8CxIyT9kjOAY12voHnrPwEHA==",
};

test.each([
  ["the clone's salt, with Enter at the prompt", { encryptionsalt: PUBLIC_SALT }, {}, true],
  ["a new salt for the empty passphrase", EMPTY, { PULUMI_CONFIG_PASSPHRASE: "" }, true],
  ["a new salt, with Enter at the prompt", EMPTY, {}, true],
  ["a new salt, with an empty file", EMPTY, { PULUMI_CONFIG_PASSPHRASE_FILE: "/dev/null" }, true],
  ["a passphrase of the user", MINE, { PULUMI_CONFIG_PASSPHRASE: "mine" }, false],
  ["a passphrase from the prompt", MINE, {}, false],
  ["a colleague's passphrase that is missing here", MINE, { PULUMI_CONFIG_PASSPHRASE: "" }, false],
  [
    "a key service",
    { secretsprovider: "awskms://alias/a" },
    { PULUMI_CONFIG_PASSPHRASE: "" },
    false,
  ],
])("whether the passphrase is public with %s", (_what, stackFile, env, isPublic) => {
  expect(hasPublicPassphrase(stackFile, env)).toBe(isPublic);
});
