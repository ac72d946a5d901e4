/** Tells the balancer's own volumes from the mounts that a user has added to its container. */
import type { ContainerArgs } from "@pulumi/docker";
import type { Unwrap } from "@pulumi/pulumi";

/** The folders to which the configurator and HAProxy write; see images/ha/src/paths.ts. */
const FOLDERS = [
  "/nodes",
  "/run/configurator",
  "/run/haproxy",
  "/usr/local/etc/haproxy",
  "/var/lib/acme",
  "/var/lib/closed",
  "/var/lib/configurator",
];

export const isBalancerFolder = (path = ""): boolean => FOLDERS.includes(path.replace(/\/$/, ""));

interface Mount {
  type: string;
  target: string;
  readOnly?: boolean;
}

/** The mounts that the balancer can write to, but a spare balancer only reads. */
export function listAddedWritableMounts({
  mounts,
  volumes,
}: Pick<Unwrap<ContainerArgs>, "volumes"> & { mounts?: Mount[] | null }): string[] {
  const paths = [
    ...(mounts ?? [])
      .filter(({ readOnly, type }) => !readOnly && type !== "tmpfs")
      .map(({ target }) => target),
    ...(volumes ?? [])
      .filter(({ readOnly }) => !readOnly)
      // An anonymous volume belongs to one container.
      .filter(({ fromContainer, hostPath, volumeName }) => fromContainer || hostPath || volumeName)
      .map(
        ({ containerPath, fromContainer }) => containerPath || `the volumes of ${fromContainer}`,
      ),
  ];
  return paths.filter((path) => !isBalancerFolder(path));
}
