/** Finds reasons why a spare balancer can fail although the changed balancer would work. */
import type Docker from "dockerode";
import { isPortError } from "../../lib/checks/tryPorts";
import { connectDocker } from "../../lib/engine/connect";
import { runInContainer } from "../../lib/engine/exec";
import type { Declaration } from "../../lib/haproxy/protocol/declaration";
import { isBalancerFolder, listAddedWritableMounts } from "../../lib/plan/balancerMounts";
import type { Inputs } from "../../lib/provider/containers/properties";
import type { Context } from "../../lib/provider/resourceType";
import { formatList } from "../../lib/text/formatList";
import { runSpare, STAGES, type Candidate, type SpareFailure } from "./run";

type RunningBalancer = Docker.ContainerInspectInfo;

/** A spare balancer that has failed. */
export interface FailedCheck {
  candidate: Candidate;
  failure: SpareFailure;
  running: RunningBalancer;
  /** The arguments of the running balancer; undefined if the state predates the check. */
  lastArgs?: Inputs;
}

/** @returns a clause that follows "because"; undefined if the change itself is at fault */
export async function findDoubt(check: FailedCheck, context: Context): Promise<string | undefined> {
  const { candidate, failure, lastArgs = candidate.args, running } = check;
  if (failure.stage === "container" && isPortError(failure.cause)) return undefined;

  const writable = listAddedWritableMounts(candidate.args);
  if (writable.length > 0) return `a spare balancer cannot write to ${formatList(writable)}`;

  const named = failure.stage === "haproxy" ? listPaths(failure.cause) : [];
  const mounted = await findMountedFile(named, running, lastArgs);
  if (mounted) return `a spare balancer does not get the mounted file ${mounted}`;
  const copied = await findCopiedFile(named, running);
  // A new container loses that file too.
  if (copied && lastArgs.image !== candidate.args.image) return undefined;
  if (copied) return `${copied} is only in the running container, and not in its image`;

  context.log("info", "checking a copy of the running balancer", true);
  const copy = await copyRunning(running, lastArgs, candidate);
  const copyFailure = await runSpare(copy, running, context);
  // A copy that gets further has passed the stage that the change fails.
  const failsLikewise =
    copyFailure && STAGES.indexOf(copyFailure.stage) <= STAGES.indexOf(failure.stage);
  return failsLikewise ? "a copy of the running balancer fails too" : undefined;
}

const ABSOLUTE_PATH = /(?<![\w/.])(\/[\w.@+-]*\w)+/g;
/** Each balancer creates these files itself. */
const GENERATED =
  /^\/(run\/(configurator|haproxy)\/|var\/lib\/configurator\/)|\/haproxy\.cfg|\/supervise/;

const listPaths = (text: string) =>
  [...new Set(text.match(ABSOLUTE_PATH))].filter((path) => !GENERATED.test(path));

/** Finds a file in one of the balancer's own volumes, or in a mount that its arguments lack, as after a transform. */
async function findMountedFile(paths: string[], running: RunningBalancer, args: Inputs) {
  const given = [
    ...(args.mounts ?? []).map(({ target }) => target),
    ...(args.volumes ?? []).map(({ containerPath }) => containerPath),
  ];
  const missing = running.Mounts.map(({ Destination }) => Destination).filter(
    (target) => isBalancerFolder(target) || !given.includes(target),
  );
  const container = connectDocker().getContainer(running.Id);
  for (const path of paths) {
    if (!missing.some((target) => `${path}/`.startsWith(`${target}/`))) continue;
    const { exitCode } = await runInContainer(container, ["test", "-e", path], { user: "root" });
    if (exitCode === 0) return path;
  }
  return undefined;
}

/** The `Kind` of an added file in `docker diff`. */
const ADDED = 1;

/** Finds a file that was added to the running container, as with `docker cp`. */
async function findCopiedFile(paths: string[], running: RunningBalancer) {
  if (paths.length === 0) return undefined;
  const container = connectDocker().getContainer(running.Id);
  const changes = (await container.changes()) as { Kind: number; Path: string }[] | null;
  return changes?.find(({ Kind, Path }) => Kind === ADDED && paths.includes(Path))?.Path;
}

/** What images/ha/src/pushed.ts stores. All versions keep the file at this path. */
const STORED = "/var/lib/configurator/declaration.json";
type Stored = Declaration & Pick<Candidate, "tlsCertificate"> & { unchecked?: string[] };

async function copyRunning(
  running: RunningBalancer,
  lastArgs: Inputs,
  next: Candidate,
): Promise<Candidate> {
  const args = { ...lastArgs, image: running.Image, ports: [] };
  const container = connectDocker().getContainer(running.Id);
  const { exitCode, stdout } = await runInContainer(container, ["cat", STORED], {
    user: "haproxy",
  });
  if (exitCode !== 0) return { ...next, args };
  const { tlsCertificate, unchecked = [], ...stored } = JSON.parse(stdout) as Stored;
  // The rollout has replaced the nodes with a version for the new health check, and has turned the old one off.
  const { health, others } = (unchecked.length > 0 ? next.declaration : stored).settings;
  const settings = { ...stored.settings, health, others };
  return { args, declaration: { ...stored, settings }, tlsCertificate };
}
