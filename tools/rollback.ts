import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { listUnrestored } from "../hosting/release/record";
import type { HostingState } from "../hosting/state";
import { DURING_ROLLBACK } from "../lib/settings/exposedState";
import { commandToLeaveRollback } from "../lib/settings/labConfig";
import { listChanged } from "../lib/settings/version";
import { formatUnset } from "../lib/settings/hints";
import { currentVersionOf, releasedImagesOf } from "../lib/state/versions";
import { promptUser, command, confirm, STACK } from "./cli/command";
import { EVERY_KIND } from "./cli/scope";
import { repair } from "./repair";
import { listChoices, listEarlierPorts, type Change, type Choice } from "./rollback/choices";
import { decideDefault, explainRefusal } from "./rollback/defaultChoice";
import { formatChanges, formatChoices, readBuildTime } from "./rollback/formatVersions";
import { findRemovedImages, isAvailable, refuseIfRemoved } from "./rollback/removedImages";
import { toShortId } from "../lib/status/containers";
import { inspectLab, type SiteInventory } from "./site/inventory";
import { isLocked } from "./stack/lock";
import type { Stack } from "./stack/stack";
import { changeSettings, writeStackConfig } from "./stack/stackConfig";
import type { Commits } from "../lib/state/commits";
import { connectDocker, ignoreNotFound } from "../lib/engine/connect";
import { reportedElsewhere } from "../lib/engine/errors";
import { Interruption } from "../lib/engine/spawnAsync";

const DATA_NOTE =
  "Database migrations and other changes to the data stay. If the earlier version\ncannot use the current data, it fails to start or returns errors.";

const UP = ["up", "--yes", "--skip-preview", "--suppress-outputs"];

const STAY_NOTE =
  "The newest version has not been released, and the nodes still have the image\nof the last good release. There is nothing to undo.";

/** What is known about the images of the versions. */
interface Images {
  commits?: Commits;
  /** Ids of those that the engine no longer has. */
  removed: Set<string>;
}

/**
 * Lets the user choose a version.
 *
 * @param hasDefault whether an empty answer takes the first version
 * @returns undefined if the user has chosen none
 */
async function choose(versions: Choice[], { commits, removed }: Images, hasDefault: boolean) {
  console.log(await formatChoices(versions, removed, commits));
  const answer = await promptUser(`Roll back to which version? [${hasDefault ? 1 : "none"}] `);
  if (!answer) return hasDefault ? versions[0] : undefined;
  const chosen = versions[Number(answer) - 1];
  if (chosen) return chosen;
  throw new Error(`got ${answer}, expected a number from 1 to ${versions.length}`);
}

/** Runs Pulumi with a temporary stack file, so that a rollback that fails or is killed leaves no setting behind. */
async function runWithPin(stack: Stack, pin: string, ...args: string[]): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), "rollback-"));
  const file = join(folder, "settings.yaml");
  try {
    writeFileSync(file, changeSettings(stack.name, "rollback", pin));
    await stack.run([...args, "--config-file", file], {
      inTerminal: true,
      variables: DURING_ROLLBACK,
    });
  } finally {
    rmSync(folder, { recursive: true });
  }
}

/** Pins the version if the update has recorded it, because another rollback would then go further back. */
async function applyPin(stack: Stack, pin: string, { release }: HostingState): Promise<void> {
  try {
    await runWithPin(stack, pin, ...UP);
  } catch (error) {
    const recorded = (await stack.readState().catch(reportedElsewhere))?.release;
    if (listChanged(releasedImagesOf(release), releasedImagesOf(recorded)).length > 0) {
      writeStackConfig(stack.name, "rollback", pin);
      console.error(
        `\nThe site stays on the earlier version, but the update is not complete. To finish it:\n\n  npx pulumi up --stack ${stack.name}\n`,
      );
    } else {
      const advice =
        error instanceof Interruption
          ? "To finish it, repeat the command."
          : "Fix the error above first. If the earlier version cannot use the current data, deploy a corrected version instead.";
      console.error(
        `\nThe rollback is not complete, and no setting was changed. ${advice} To see what runs:\n\n  npx scaling-lab status --stack ${stack.name}\n`,
      );
    }
    throw error;
  }
  writeStackConfig(stack.name, "rollback", pin);
}

/** After the oldest version, the history continues with those that rollbacks have abandoned. */
async function isForward({ changes }: Choice): Promise<boolean> {
  const isNewer = async ({ from, to }: Change) => {
    const [current, next] = await Promise.all([from, to].map(readBuildTime));
    return current !== undefined && next !== undefined && next > current;
  };
  return (await Promise.all(changes.map(isNewer))).every(Boolean);
}

/** Pins the released version, so that a second rollback goes further back. Only a site with stopped parts needs an update. */
async function stay(stack: Stack, { release }: HostingState, site?: SiteInventory): Promise<void> {
  const pin = JSON.stringify(currentVersionOf(release!));
  writeStackConfig(stack.name, "rollback", pin);
  if (release!.__previous) console.log("To go further back, run this command again.");
  const { containers = [], stopped = [] } = site ?? {};
  const hasNode = containers.some(({ role }) => role === "backend");
  if (!hasNode || stopped.length > 0 || containers.some(({ state }) => state !== "running")) {
    console.log("Parts of the site do not run, so this starts them with that release.\n");
    await runWithPin(stack, pin, ...UP);
  }
  console.log(formatPinNotice(stack));
}

const formatPinNotice = ({ name }: Stack) =>
  `The site stays on this version. To deploy the application again, run:\n\n  ${commandToLeaveRollback(name)}`;

/** On a Swarm, the container may be on another engine. */
async function readNodeEnv(site?: SiteInventory): Promise<string[] | undefined> {
  const node = site?.containers.find(({ engine, name }) => name === "s1" && !engine);
  const info =
    node && (await connectDocker().getContainer(node.id).inspect().catch(ignoreNotFound));
  return info?.Config.Env;
}

async function rollBack(stack: Stack, isConfirmed: boolean): Promise<number> {
  // A rollback or an update that was killed has left its lock.
  if (isLocked(stack.name)) await repair(stack);
  const state = await stack.readState();
  const site = await inspectLab(stack.name, state);
  const choices = listChoices(state, site);
  const byDefault = decideDefault(state, choices, {
    isPinned: stack.readSetting("rollback") !== undefined,
    appEnv: stack.readSetting("appEnv"),
    nodeEnv: await readNodeEnv(site),
  });
  if (byDefault.kind === "stay") console.log(STAY_NOTE);
  if (byDefault.kind === "refuse") console.log(explainRefusal(byDefault.changes, stack.name));

  const removed = await findRemovedImages(choices, state);
  const images = { commits: state.release?.__commits, removed };
  const isAnyAvailable = choices.some((choice) => isAvailable(choice, removed));
  const canChoose = isAnyAvailable && !isConfirmed && process.stdin.isTTY;
  const choice =
    byDefault.kind === "restore"
      ? await chooseEarlier(stack, choices, images, { canChoose, isConfirmed })
      : canChoose && (await choose(choices, images, false));
  if (choice) return restore(stack, state, choice, { isAnyAvailable, isConfirmed, removed });
  if (byDefault.kind === "stay") {
    if (isConfirmed) await stay(stack, state, site);
    else console.log("Nothing was changed.");
    return 0;
  }
  const hint = `To restore an earlier image anyway, choose it in a terminal:\n\n  npx scaling-lab rollback --stack ${stack.name}`;
  console.log(`Nothing was changed.${isAnyAvailable && !canChoose ? ` ${hint}` : ""}`);
  return 1;
}

/** @throws Error if there is no earlier version */
async function chooseEarlier(
  stack: Stack,
  choices: Choice[],
  images: Images,
  { canChoose, isConfirmed }: { canChoose: boolean; isConfirmed: boolean },
): Promise<Choice | undefined> {
  if (choices.length === 0) {
    throw new Error(
      `stack ${stack.name} has no previous version: only one version has served, and the nodes still have its image`,
    );
  }
  if (isConfirmed && stack.readSetting("rollback") && (await isForward(choices[0]))) {
    throw new Error(
      `stack ${stack.name} is already rolled back, and the next version in its history is a newer one; ` +
        `to choose a version, leave out --yes, or deploy the current files with: ${commandToLeaveRollback(stack.name)}`,
    );
  }
  return canChoose && choices.length > 1 ? choose(choices, images, true) : choices[0];
}

interface RestoreOptions {
  isAnyAvailable: boolean;
  isConfirmed: boolean;
  /** Ids of the images that the engine no longer has. */
  removed: Set<string>;
}

async function restore(
  stack: Stack,
  state: HostingState,
  { changes, version }: Choice,
  { isAnyAvailable, isConfirmed, removed }: RestoreOptions,
): Promise<number> {
  const hint = commandToLeaveRollback(stack.name);
  refuseIfRemoved(version, removed, {
    web: state.services?.web,
    deployCommand: stack.readSetting("rollback") ? hint : `npx pulumi up --stack ${stack.name}`,
    chooseCommand: isAnyAvailable ? `npx scaling-lab rollback --stack ${stack.name}` : undefined,
  });
  const pin = JSON.stringify(version);
  const commits = state.release?.__commits;

  // The update makes the same checks as a preview before it changes anything.
  if (!isConfirmed) await runWithPin(stack, pin, "preview", "--diff");
  console.log(`\nThis rolls back:${await formatChanges(changes, commits)}\n`);
  if (stack.readSetting("app")) console.log(`${DATA_NOTE}\n`);
  // The program warns too, but above a long preview, and with --yes a terminal shows that only at the end.
  for (const { service, port } of listEarlierPorts(version, state)) {
    console.log(
      `warning: ${service} had another port in that version. If the compose file sets\n` +
        `the port, as in \`command\`, it has to say ${port}, or the rollback fails.\n`,
    );
  }
  if (!isConfirmed && !(await confirm("Roll back?"))) {
    console.log(
      "Nothing was changed. To roll back without confirmation: npx scaling-lab rollback --yes",
    );
    return 1;
  }
  await applyPin(stack, pin, state);
  // The update leaves a service alone that has turned out to be a job.
  const { services = [] } = (await inspectLab(stack.name, state)) ?? {};
  const done = changes.filter(({ service, to }) =>
    services.every(({ image, name }) => name !== service || image === toShortId(to)),
  );
  console.log(`\nRolled back:${await formatChanges(done, commits)}`);
  const unrestored = listUnrestored(await stack.readState());
  if (unrestored.length > 0) console.log(["Not rolled back:", ...unrestored].join("\n  "));
  console.log(formatPinNotice(stack));
  return 0;
}

export default command({
  about: "Rolls back to one of the last five versions of the application.",
  details:
    "Lets you choose in a terminal, shows a preview and asks. With --yes, it takes the last good release: the one before the version that serves, or that version itself if a newer one was rejected. It refuses if the last release changed only variables or mounted source. " +
    "Restores the images of the nodes and the workers, but no variables or data. Builds nothing, and runs no job. The site keeps this version until you run: " +
    formatUnset("rollback", { deploys: true }),
  supports: {
    ...EVERY_KIND,
    program: { instead: "Set the earlier image in the program, then run: npx pulumi up" },
  },
  touches: ["site", "settings", "state"],
  options: { yes: { about: "skips the preview and the confirmation" }, stack: STACK },
  async run({ yes }, _operands, { chooser }) {
    return rollBack(await chooser.choose(), yes);
  },
});
