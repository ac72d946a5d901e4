import { commandsIn } from "./commandsIn";

export const WITHOUT_STATE = commandsIn(
  "docs/troubleshooting.md",
  "Deploy again without the state",
);

/** The last step of that section, which removes the site and deploys it. Its commands share a shell variable. */
export const listRemovalCommands = () =>
  WITHOUT_STATE.slice(WITHOUT_STATE.findIndex((command) => command.startsWith("site=")));
