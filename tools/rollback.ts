import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { HostingState } from "../hosting/state";
import { commandToLeaveRollback } from "../lib/settings/labConfig";
import { imagesOf, listChanged, type ImagesByService, type Version } from "../lib/settings/version";
import { formatUnset } from "../lib/settings/hints";
import { promptUser, command, confirm, STACK } from "./cli/command";
import { EVERY_KIND } from "./cli/scope";
import { toShortId } from "./site/inventory";
import type { Stack } from "./stack/stack";
import { changeSettings, writeStackConfig } from "./stack/stackConfig";
import { connectDocker } from "../lib/engine/connect";
import { listEarlierVersions, orderFrom } from "../rollout/release";
import { formatTable } from "./cli/table";

/** A change of a service's image. `service` is empty for the web service if nodes run no other service. */
interface Change {
  service: string;
  from: string;
  to: string;
}

/**
 * The versions that have served and are not currently deployed, newest first. After a failed update, the first one is
 * the version from before that update.
 *
 * @param pinned the version of an earlier rollback that is still in effect
 */
function listVersions({ deployed, release, services }: HostingState, pinned?: Version) {
  if (!release) return [];
  const last: Version = { ...release.__settings, image: release.image };
  const current: ImagesByService = {
    ...imagesOf(last),
    ...deployed,
    ...(pinned && imagesOf(pinned)),
  };
  const web = last.services ? services!.web : "";
  const history = [last, ...listEarlierVersions(release)];
  return (pinned ? orderFrom(pinned, history) : history).flatMap((version) => {
    const images = imagesOf(version);
    const changes = listChanged(current, images).map((name): Change => ({
      service: name || web,
      from: current[name],
      to: images[name],
    }));
    // A service that was added after this version keeps its image.
    const allServices = last.services && { services: { ...last.services, ...version.services } };
    return changes.length > 0 ? { version: { ...version, ...allServices }, changes } : [];
  });
}

type Choice = ReturnType<typeof listVersions>[number];

/** Lets the user choose one of several versions. The default is the newest. */
async function choose(versions: Choice[]): Promise<Choice> {
  const rows = versions.flatMap(({ changes }, i) =>
    changes.map(async ({ service, to }, j) => {
      const image = await connectDocker()
        .getImage(to)
        .inspect()
        .catch(() => undefined);
      const built = image ? `built ${new Date(image.Created).toLocaleString()}` : "";
      const name = [...(service ? [service] : []), toShortId(to) ?? to].join(" ");
      return [j === 0 ? String(i + 1) : "", name, built];
    }),
  );
  console.log(formatTable(["", "version", ""], await Promise.all(rows)).join("\n"));
  const answer = (await promptUser("Roll back to which version? [1] ")) || "1";
  const chosen = versions[Number(answer) - 1];
  if (chosen) return chosen;
  throw new Error(`got ${answer}, expected a number from 1 to ${versions.length}`);
}

/** Runs a preview with a temporary stack file, because the real one changes only after the user has confirmed. */
async function previewWith(stack: Stack, settings: string): Promise<void> {
  const folder = mkdtempSync(join(tmpdir(), "rollback-"));
  const file = join(folder, "settings.yaml");
  try {
    writeFileSync(file, settings);
    await stack.run(["preview", "--diff", "--config-file", file], { inTerminal: true });
  } finally {
    rmSync(folder, { recursive: true });
  }
}

async function rollBack(stack: Stack, isConfirmed: boolean): Promise<number> {
  const state = await stack.readState();
  const pinned = stack.readSetting("rollback") || undefined;
  if (pinned && typeof pinned !== "object") {
    const hint = commandToLeaveRollback(stack.name);
    throw new Error(
      `rollback: got ${JSON.stringify(pinned)}, expected what this command records; run: ${hint}`,
    );
  }
  const versions = listVersions(state, pinned);
  if (versions.length === 0) {
    throw new Error(`stack ${stack.name} has no previous version: only one version has served`);
  }
  const hasChoice = versions.length > 1 && !isConfirmed && process.stdin.isTTY;
  const { version, changes } = hasChoice ? await choose(versions) : versions[0];
  const pin = JSON.stringify(version);
  await previewWith(stack, changeSettings(stack.name, "rollback", pin));
  const summaries = changes.map(({ service, from, to }) => {
    const prefix = service ? `${service} ` : "";
    return `${prefix}from version ${toShortId(from)} to ${toShortId(to)}`;
  });
  if (!isConfirmed && !(await confirm(`Roll back ${summaries.join(", ")}?`))) {
    console.log(
      "Nothing was changed. To roll back without confirmation: npx scaling-lab rollback --yes",
    );
    return 1;
  }
  writeStackConfig(stack.name, "rollback", pin);
  await stack.run(["up", "--yes", "--skip-preview", "--suppress-outputs"], { inTerminal: true });
  const hint = commandToLeaveRollback(stack.name);
  console.log(
    `\nThe site stays on this version. To deploy the application again, run:\n\n  ${hint}`,
  );
  return 0;
}

export default command({
  about: "Rolls back to one of the last five versions of the application.",
  details:
    "Lets you choose in a terminal; with --yes, it takes the previous one. Shows a preview and asks first. Environment " +
    "variables and secrets stay as they are configured now. The site keeps this version until you run: " +
    formatUnset("rollback", { deploys: true }),
  supports: {
    ...EVERY_KIND,
    program: { instead: "Set the earlier image in the program, then run: npx pulumi up" },
  },
  touches: ["site", "settings", "state"],
  options: { yes: { about: "skips the confirmation" }, stack: STACK },
  async run({ yes }, _operands, { chooser }) {
    return rollBack(await chooser.choose(), yes);
  },
});
