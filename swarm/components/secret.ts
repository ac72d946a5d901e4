import { createHash } from "node:crypto";
import * as docker from "@pulumi/docker";
import * as pulumi from "@pulumi/pulumi";
import type { Site } from "../../components/site";

/**
 * A secret of a Swarm. Its name changes with its content, because Docker can neither change a secret nor remove one
 * that is in use.
 *
 * @param version the name contains a digest of this text. Set it if the content could be guessed from its own digest
 */
export function createSecret(
  name: string,
  { labels, topology }: Site,
  content: pulumi.Output<string>,
  opts?: pulumi.CustomResourceOptions,
  version = content,
): docker.Secret {
  const digest = version.apply((text) => createHash("sha256").update(text).digest("hex"));
  return new docker.Secret(
    name,
    {
      name: pulumi.unsecret(
        // Docker allows 64 characters.
        pulumi.interpolate`${topology.network.name}-${name.slice(0, 12)}-${digest.apply((it) => it.slice(0, 12))}`,
      ),
      data: pulumi.secret(content.apply((text) => Buffer.from(text).toString("base64"))),
      labels,
    },
    { deleteBeforeReplace: false, ...opts },
  );
}

/** A secret as a file; without a mode only root can read it. */
export const secretFile = (secret: docker.Secret, path: string, mode = 0o400) => {
  return { SecretID: secret.id, SecretName: secret.name, File: fileAt(path, mode) };
};

export const fileAt = (path: string, mode: number) => {
  return { Name: path, UID: "0", GID: "0", Mode: mode };
};
