/** Replaces nodes through the rollout, with the version that serves. */
import { Interruption } from "../../lib/engine/spawnAsync";
import { formatRestart } from "../../lib/settings/restart";
import { imagesOf, listChanged } from "../../lib/settings/version";
import type { HostingState } from "../../hosting/state";
import { currentVersionOf, releasedImagesOf } from "../../lib/state/versions";
import { listChoices } from "../rollback/choices";
import type { SiteInventory } from "../site/inventory";
import { requireBalancer } from "../site/lab";
import { createStepReporter } from "../stack/events";
import type { Stack } from "../stack/stack";
import { listTargetOptions } from "./plan";

export class NodeRestart {
  private readonly options: string[];
  private readonly variables: NodeJS.ProcessEnv;

  /**
   * @param suffixes the services; see `suffixOf`
   * @throws Error unless the site runs one complete release
   */
  constructor(
    private readonly stack: Stack,
    state: HostingState,
    site: SiteInventory,
    suffixes: string[],
  ) {
    requireBalancer(site);
    // The last release is among the choices of a rollback only if something else runs.
    const released = releasedImagesOf(state.release);
    const runsOtherVersion = listChoices(state, site).some(
      ({ version }) => listChanged(released, imagesOf(version)).length === 0,
    );
    if (runsOtherVersion) {
      throw new Error(
        "Nothing was restarted, because the last update is not complete. To see what runs:\n" +
          `  npx scaling-lab status --stack ${stack.name}`,
      );
    }
    this.options = listTargetOptions(state, suffixes);
    const service = suffixes.length === 1 ? suffixes[0].slice(1) || state.services?.web : undefined;
    const command = ["npx scaling-lab restart", service ?? [], "--stack", stack.name]
      .flat()
      .join(" ");
    this.variables = formatRestart({
      version: currentVersionOf(state.release!),
      suffixes,
      command,
    });
  }

  /** @throws Error if {@link run} would be refused */
  async check(signal: AbortSignal): Promise<void> {
    const { options, stack, variables } = this;
    await stack.run(["preview", ...options], { onEvent: () => undefined, signal, variables });
  }

  async run(signal: AbortSignal): Promise<void> {
    const { options, stack, variables } = this;
    const onEvent = createStepReporter((line) => {
      // The file stays the same.
      if (!line.startsWith("✓ haproxy.cfg")) console.log(line);
    });
    try {
      await stack.run(["up", "--yes", "--skip-preview", ...options], {
        onEvent,
        signal,
        variables,
      });
    } catch (error) {
      if (!(error instanceof Interruption)) throw error;
      throw new Error("The restart was interrupted. To finish it, repeat the command.", {
        cause: error,
      });
    }
  }
}
