/** Which stack a command works on. */
import { existsSync } from "node:fs";
import type { StackSummary } from "@pulumi/pulumi/automation";
import { explainUnmovedState } from "../../lib/state/localStack";
import { UsageError } from "../cli/usageError";
import { FIRST_STACK, project, settingsOf } from "../setup/paths";
import { refuseUnrecordedSite } from "./lostState";
import { runPulumi } from "./runPulumi";
import { Stack } from "./stack";

/** @param variables additional environment variables, which can select another backend */
export async function listStacks(variables?: NodeJS.ProcessEnv): Promise<StackSummary[]> {
  // This is a command's first call of the launcher, which may install the CLI and report its progress.
  const options = { detached: false, showsStderr: true, variables };
  return JSON.parse(await runPulumi(["stack", "ls", "--json"], options)) as StackSummary[];
}

interface StackChoice {
  stack: Stack;
  /** Whether Pulumi knows the stack. */
  exists: boolean;
  /** False if another stack is selected, so that commands need `--stack`. */
  isDefault: boolean;
  /** The names of all existing stacks. */
  existing: string[];
}

/** Asks Pulumi for its stacks when a command first needs one, and then always provides the same object. */
export class StackChooser {
  private choice?: StackChoice;

  /**
   * @param requested name of the stack; by default the selected stack, or `dev` if none is selected
   * @param site the value of `--site`
   */
  constructor(
    readonly requested?: string,
    private readonly site?: string,
  ) {}

  /** Finds the stack, even if it does not exist yet. */
  async find(): Promise<StackChoice> {
    if (this.choice) return this.choice;
    const stacks = await listStacks();
    const existing = stacks.map(({ name }) => name);
    const selected = stacks.find(({ current }) => current)?.name;
    const name = this.requested ?? selected ?? FIRST_STACK;
    this.choice = {
      stack: new Stack(name, this.site),
      exists: existing.includes(name),
      isDefault: selected === undefined || name === selected,
      existing,
    };
    return this.choice;
  }

  /**
   * @param options.canCreate whether the command creates a stack for which only the file exists
   * @throws if the stack does not exist; the message lists the existing stacks
   */
  async choose({ canCreate = false } = {}): Promise<Stack> {
    const { stack, exists, existing } = await this.find();
    const hasFile = stack.name === FIRST_STACK || existsSync(settingsOf(stack.name));
    if (exists || (canCreate && hasFile)) return stack;
    const unmoved = explainUnmovedState(project, stack.name);
    if (unmoved) throw new Error(unmoved);
    await refuseUnrecordedSite(stack.name);
    const names = existing.join(", ") || "none";
    throw new UsageError(
      `--stack: got ${stack.name}, expected one of the existing stacks: ${names}`,
    );
  }
}
