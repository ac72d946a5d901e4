import { hasPublicPassphrase, PUBLIC_SALT } from "../../../../lib/settings/passphrase";

test.each([
  ["the clone's salt, with Enter at the prompt", { encryptionsalt: PUBLIC_SALT }, undefined, true],
  ["a new salt for the empty passphrase", { encryptionsalt: "v1:new" }, "", true],
  ["a passphrase of the user", { encryptionsalt: "v1:new" }, "mine", false],
  ["a passphrase from a file or the prompt", { encryptionsalt: "v1:new" }, undefined, false],
  ["a key service", { secretsprovider: "awskms://alias/a" }, "", false],
])(
  "whether the passphrase is public with %s",
  (_what, stackFile, PULUMI_CONFIG_PASSPHRASE, isPublic) => {
    expect(hasPublicPassphrase(stackFile, { PULUMI_CONFIG_PASSPHRASE })).toBe(isPublic);
  },
);
