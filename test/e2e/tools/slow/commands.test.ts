/** Every command on one engine. `-t "^compose"` runs one kind of project. machines.test.ts has the Swarm. */
import { ALL_KINDS } from "../../../../tools/cli/scope";
import { NAME } from "../../../support/projects/commandProjects";
import { testCommands } from "./commands.cases";

const kinds = ALL_KINDS.filter((kind) => kind !== "swarm");
testCommands(kinds, `other-${NAME}`);
