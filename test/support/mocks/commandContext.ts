import { createContext, type CommandContext } from "../../../tools/cli/context";
import { Stack } from "../../../tools/stack/stack";

/** The context for calling a command directly. It provides this stack without asking Pulumi. */
export function createContextFor(stack = new Stack("dev")): CommandContext {
  const context = createContext({ supports: "independent", touches: ["site"] });
  context.chooser.choose = () => Promise.resolve(stack);
  return context;
}
