import { readFileSync } from "node:fs";
import { rm } from "node:fs/promises";
import { readFileIfExists, writeFileAtomically } from "./files";
import { paths } from "./paths";
import type { PushRequest } from "../../../lib/haproxy/protocol/control";
import type { Declaration } from "../../../lib/haproxy/protocol/declaration";
import type { Count } from "../../../lib/haproxy/protocol/update";

export interface Release {
  /** Timestamp, ms. */
  at: number;
  /** HAProxy's counters at the time of the release. */
  start?: Count;
  /** The requests of the minute before the release. */
  before: Count;
}

/** The last declaration, with the secrets that belong to it. */
export type Pushed = Declaration &
  Pick<PushRequest, "alerts" | "sitePasswordHash" | "statsPasswordHash" | "tlsCertificate"> & {
    /** The last release of each backend. */
    versions?: Record<string, Release>;
    /** The nodes that a rollout has admitted with a new health check, which only the next push gives HAProxy. */
    unchecked?: string[];
    /** See ClusterView. */
    hasUnfinishedPush?: boolean;
  };

/** Only HAProxy's user may read the password hash and the key. */
export const writePushed = (pushed: Pushed) =>
  writeFileAtomically(paths.declaration, JSON.stringify(pushed), 0o600);

export const discardPushed = () => rm(paths.declaration, { force: true });

/** The last declaration; undefined before the first push. */
export async function readPushed(): Promise<Pushed | undefined> {
  const text = await readFileIfExists(paths.declaration);
  return text === undefined ? undefined : (JSON.parse(text) as Pushed);
}

/** On a Swarm, there are no pushes. The configurator takes the declaration from the service's config and secrets. */
export async function importDeclaration(): Promise<void> {
  const text = await readFileIfExists(paths.given);
  if (text === undefined) return;
  // Root opens the secrets: images/ha/rootfs/etc/s6/configurator/run.
  const read = (descriptor?: string) =>
    descriptor ? readFileSync(Number(descriptor), "utf8") : undefined;
  const { STATS_PASSWORD_HASH_FD, TLS_CERTIFICATE_FD } = process.env;
  await writePushed({
    ...(JSON.parse(text) as Declaration),
    statsPasswordHash: read(STATS_PASSWORD_HASH_FD),
    tlsCertificate: read(TLS_CERTIFICATE_FD),
  });
}
