import { createHash } from "node:crypto";
import * as docker from "@pulumi/docker";
import * as pulumi from "@pulumi/pulumi";
import type { SiteIdentity } from "../../components/identity";
import type { LabNetwork } from "../../components/network";

export interface SecretArgs {
  content: pulumi.Output<string>;
  /** The text whose digest goes into the name. Set it if the content could be guessed from its digest. */
  version?: pulumi.Output<string>;
  network: LabNetwork;
  identity: SiteIdentity;
}

/** Creates a Swarm secret. Its name changes with its content, because Docker can neither change a secret nor remove one in use. */
export function createSecret(
  name: string,
  { content, version = content, network, identity }: SecretArgs,
  opts: pulumi.CustomResourceOptions,
): docker.Secret {
  const digest = version.apply((text) =>
    createHash("sha256").update(text).digest("hex").slice(0, 12),
  );
  return new docker.Secret(
    name,
    {
      // Docker allows 64 characters.
      name: pulumi.unsecret(
        pulumi.interpolate`${network.plannedName}-${name.slice(0, 12)}-${digest}`,
      ),
      data: pulumi.secret(content.apply((text) => Buffer.from(text).toString("base64"))),
      labels: identity.labels,
    },
    // After `pulumi stack rename`, new labels would replace the secret with one of the same name.
    { deleteBeforeReplace: false, ignoreChanges: ["labels"], ...opts },
  );
}

/** Mounts a secret as a file, which by default only root can read. */
export function secretFile(secret: docker.Secret, path: string, mode = 0o400) {
  return { SecretID: secret.id, SecretName: secret.name, File: fileAt(path, mode) };
}

export function fileAt(path: string, mode: number) {
  return { Name: path, UID: "0", GID: "0", Mode: mode };
}
