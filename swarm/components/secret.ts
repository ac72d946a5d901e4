import { createHash } from "node:crypto";
import * as docker from "@pulumi/docker";
import * as pulumi from "@pulumi/pulumi";
import type { SiteIdentity } from "../../components/identity";

/** What Docker allows in the name of a secret, with room for Pulumi's suffix. */
const SECRET_NAME = /^[a-z\d][\w.-]{0,55}$/i;

/**
 * Creates a Swarm secret. Docker can neither change a secret nor remove one in use, so Pulumi gives each a random name.
 * A name derived from the content would still be taken when a failed change is reverted.
 */
export function createSecret(
  name: string,
  { content, identity }: { content: pulumi.Output<string>; identity: SiteIdentity },
  opts: pulumi.CustomResourceOptions,
): docker.Secret {
  const isAllowed = SECRET_NAME.test(name);
  const aliases = isAllowed ? undefined : [{ name }];
  return new docker.Secret(
    isAllowed ? name : createHash("sha256").update(name).digest("hex").slice(0, 12),
    {
      data: pulumi.secret(content.apply((text) => Buffer.from(text).toString("base64"))),
      labels: identity.labels,
    },
    // After `pulumi stack rename`, new labels would replace the secret, and with it the tasks.
    { aliases, deleteBeforeReplace: false, ignoreChanges: ["labels"], ...opts },
  );
}

/** Mounts a secret as a file, which by default only root can read. */
export function secretFile(secret: docker.Secret, path: string, mode = 0o400) {
  return { SecretID: secret.id, SecretName: secret.name, File: fileAt(path, mode) };
}

export function fileAt(path: string, mode: number) {
  return { Name: path, UID: "0", GID: "0", Mode: mode };
}
