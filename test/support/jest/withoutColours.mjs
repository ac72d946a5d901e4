import process from "node:process";

// In a terminal, Jest sets this variable for its workers. The commands that a test runs would then colour their output.
// A setup file is too late to remove it, because it gets only a copy of the environment.
delete process.env.FORCE_COLOR;

export { TestEnvironment as default } from "jest-environment-node";
