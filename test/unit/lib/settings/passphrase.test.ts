import { hasPublicPassphrase, PUBLIC_SALT } from "../../../../lib/settings/passphrase";

/** Pulumi has generated these for the empty passphrase, and for `mine`. */
const EMPTY = {
  encryptionsalt: "v1:IuAZEQHc/KU=:v1:JFpIXcJRkSwA585s:32qGpDT4wJje1wJBy3p0GlxpCYEPoA==",
};
const MINE = {
  encryptionsalt: "v1:YjIIPLXvouc=:v1:LUuQm+HxwXnPRU8d:bZdmal8CxIyT9kjOAY12voHnrPwEHA==",
};
/** The same with Argon2id, which Pulumi 3.281 reads. */
const EMPTY_V2 = {
  encryptionsalt:
    "v2:aqqLxa5PXWqoeNHR9RJv9A==:v1:qDh+Fjgu7YwcrjuT:hoo67EzcWoYUT1e2pLWn8qHQFY7SPg==",
};
const MINE_V2 = {
  encryptionsalt:
    "v2:pfiNNbuvhscUXCYVoHeXBw==:v1:HriCxDjHjSIX/ZYg:7mbwStHs4Kbv+mzmD5Cu5G98i2LGRw==",
};
const UNKNOWN = { encryptionsalt: "v3:c2FsdA==" };

test.each([
  ["the clone's salt, with Enter at the prompt", { encryptionsalt: PUBLIC_SALT }, {}, true],
  ["a new salt for the empty passphrase", EMPTY, { PULUMI_CONFIG_PASSPHRASE: "" }, true],
  ["a new salt, with Enter at the prompt", EMPTY, {}, true],
  ["a new salt, with an empty file", EMPTY, { PULUMI_CONFIG_PASSPHRASE_FILE: "/dev/null" }, true],
  ["a passphrase of the user", MINE, { PULUMI_CONFIG_PASSPHRASE: "mine" }, false],
  ["a passphrase from the prompt", MINE, {}, false],
  ["a colleague's passphrase that is missing here", MINE, { PULUMI_CONFIG_PASSPHRASE: "" }, false],
  ["Argon2id, with Enter at the prompt", EMPTY_V2, {}, true],
  ["Argon2id and a passphrase from the prompt", MINE_V2, {}, false],
  ["an unknown format and the empty passphrase", UNKNOWN, { PULUMI_CONFIG_PASSPHRASE: "" }, true],
  ["an unknown format and another one", UNKNOWN, { PULUMI_CONFIG_PASSPHRASE: "mine" }, false],
  [
    "a key service",
    { secretsprovider: "awskms://alias/a" },
    { PULUMI_CONFIG_PASSPHRASE: "" },
    false,
  ],
])("whether the passphrase is public with %s", (_what, stackFile, env, isPublic) => {
  expect(hasPublicPassphrase(stackFile, env)).toBe(isPublic);
});
