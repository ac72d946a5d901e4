/** Output that another program parses has no colours, whatever the environment asks for. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { resolve } from "node:path";
import { createInterface } from "node:readline";

/** The programs that tell the Pulumi CLI their port. */
const PROGRAMS = [
  "tools/offline/pulumi-cli/pulumi-language-nodejs",
  "plugins/lab/pulumi-resource-lab",
  "plugins/docker/pulumi-resource-docker",
];
const COLOURS = [{ FORCE_COLOR: "1" }, { NO_COLOR: "1" }, {}];

describe.each(PROGRAMS)("%s", (file) => {
  test.each(COLOURS)("starts without a terminal, and prints its port: %j", async (colours) => {
    const unset = { FORCE_COLOR: undefined, NO_COLOR: undefined };
    const env = { ...process.env, ...unset, ...colours, SCALING_LAB_FOLDER: process.cwd() };
    // A detached process has no controlling terminal.
    const program = spawn(resolve(file), ["127.0.0.1:1"], { detached: true, env });
    const closed = once(program, "close");
    let line = "";
    for await (line of createInterface(program.stdout)) break;
    program.kill("SIGKILL");
    await closed;
    expect(line).toMatch(/^\d+$/);
  });
});
