import { Interruption, INTERRUPTIONS } from "../../lib/engine/spawnAsync";
import { StackChooser } from "../stack/chooser";
import type { Scope } from "./scope";

/** What the dispatcher gives a command besides its arguments. */
export interface CommandContext {
  /** Provides the stack that `--stack` and `--site` name. */
  chooser: StackChooser;
  /**
   * From this call on, Ctrl-C no longer ends the process, but aborts the returned signal.
   *
   * @param names the process signals that count as Ctrl-C
   */
  catchInterruptions: (names?: readonly NodeJS.Signals[]) => AbortSignal;
}

export function createContext({ touches }: Scope, stack?: string, site?: string): CommandContext {
  const interruption = new AbortController();
  const abort = () => interruption.abort(new Interruption());
  return {
    chooser: new StackChooser(stack, site),
    catchInterruptions(names = INTERRUPTIONS) {
      for (const name of names) {
        // A second Ctrl-C ends a command that only reads. Any other command must finish the change that it has begun.
        if (touches.length === 0) process.once(name, abort);
        else process.on(name, abort);
      }
      return interruption.signal;
    },
  };
}
