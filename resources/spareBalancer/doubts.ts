/** Finds reasons why a spare balancer can fail although the changed balancer would work. */
import type Docker from "dockerode";
import { isPortError } from "../../lib/checks/tryPorts";
import { connectDocker } from "../../lib/engine/connect";
import { runInContainer } from "../../lib/engine/exec";
import { hasImage } from "../../lib/engine/image";
import { isBalancerFolder, listAddedWritableMounts } from "../../lib/plan/balancerMounts";
import type { Inputs } from "../../lib/provider/containers/properties";
import type { Context } from "../../lib/provider/resourceType";
import { formatList } from "../../lib/text/formatList";
import { areBusy } from "./busy";
import { readPushed } from "./pushed";
import { runSpare, type Candidate, type SpareFailure } from "./run";

/** A spare balancer that has failed. */
export interface FailedCheck {
  candidate: Candidate;
  failure: SpareFailure;
  running: Docker.ContainerInspectInfo;
  /** The arguments for a copy of the running balancer. */
  runningArgs: Inputs;
  /** Whether the update replaces the balancer's container. */
  isReplaced: boolean;
}

/** @returns a clause that follows "because"; undefined if the change itself is at fault */
export async function findDoubt(check: FailedCheck, context: Context): Promise<string | undefined> {
  const { candidate, failure, isReplaced, running } = check;
  if (failure.stage === "container" && isPortError(failure.cause)) return undefined;

  const writable = listAddedWritableMounts(candidate.args);
  if (writable.length > 0) return `a spare balancer cannot write to ${formatList(writable)}`;

  const named = listNamedFiles(check);
  const stored = await findStoredFile(named, running);
  if (stored) return `a spare balancer does not get the volume with ${stored}`;
  const copied = await findCopiedFile(named, running);
  // A new container loses that file too.
  if (copied && isReplaced) return undefined;
  if (copied) return `${copied} is only in the running container, and not in its image`;

  const { timedOut = [] } = failure;
  const { settings } = (await readPushed(running)) ?? candidate.declaration;
  if (timedOut.length > 0 && (await areBusy(timedOut, running.Id, settings, context))) {
    const subject = `${formatList(timedOut)} ${timedOut.length > 1 ? "are" : "is"}`;
    return `${subject} too busy for the running balancer's health check too`;
  }

  // Without its image, a copy would fail for a reason of its own.
  if (!(await hasImage(connectDocker(), running.Image))) return undefined;
  context.log("info", "checking a copy of the running balancer", true);
  const copy = await copyRunning(check);
  // A failure in another stage has another cause.
  const failsLikewise = async () =>
    (await runSpare(copy, running, context))?.stage === failure.stage;
  // This result deploys a change that has failed, so one mishap of a busy engine must not be enough.
  const isConfirmed = (await failsLikewise()) && (await failsLikewise());
  return isConfirmed ? "a copy of the running balancer fails too" : undefined;
}

const ABSOLUTE_PATH = /(?<![\w/.])(\/[\w.@+-]*\w)+/g;
/** Each balancer creates these files itself. */
const GENERATED =
  /^\/(run\/(configurator|haproxy)|var\/lib\/(closed|configurator))\/|\/haproxy\.cfg|\/supervise/;

/** The files that HAProxy's error names, and that the spare balancer may have lacked. */
function listNamedFiles({ candidate, failure }: FailedCheck): string[] {
  if (failure.stage !== "haproxy") return [];
  const uploaded = candidate.args.uploads?.map(({ file }) => file) ?? [];
  return [...new Set(failure.cause.match(ABSOLUTE_PATH))].filter(
    (path) => !GENERATED.test(path) && !uploaded.includes(path),
  );
}

/** Finds a file in one of the balancer's own volumes, such as a certificate. */
async function findStoredFile(paths: string[], { Id, Mounts }: Docker.ContainerInspectInfo) {
  const folders = Mounts.map(({ Destination }) => Destination).filter(isBalancerFolder);
  const container = connectDocker().getContainer(Id);
  for (const path of paths) {
    if (!folders.some((folder) => `${path}/`.startsWith(`${folder}/`))) continue;
    const { exitCode } = await runInContainer(container, ["test", "-e", path], { user: "haproxy" });
    if (exitCode === 0) return path;
  }
  return undefined;
}

/** The `Kind` of an added file in `docker diff`. */
const ADDED = 1;

/** Finds a file that was added to the running container, as with `docker cp`. */
async function findCopiedFile(paths: string[], { Id }: Docker.ContainerInspectInfo) {
  if (paths.length === 0) return undefined;
  const container = connectDocker().getContainer(Id);
  const changes = (await container.changes()) as { Kind: number; Path: string }[] | null;
  return changes?.find(({ Kind, Path }) => Kind === ADDED && paths.includes(Path))?.Path;
}

async function copyRunning(check: FailedCheck): Promise<Candidate> {
  const { candidate, running, runningArgs } = check;
  const args = { ...runningArgs, image: running.Image, ports: [] };
  const stored = await readPushed(running);
  if (!stored) return { ...candidate, args };
  const { tlsCertificate, unchecked = [], ...pushed } = stored;
  // The rollout has replaced the nodes with a version for the new health check, and has turned the old one off.
  const { health, others } = (unchecked.length > 0 ? candidate.declaration : pushed).settings;
  const settings = { ...pushed.settings, health, others };
  return { args, declaration: { ...pushed, settings }, tlsCertificate };
}
