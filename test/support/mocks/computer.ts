/** Simulates another computer for a child process: its operating system, its processor and its programs. */
import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { findOnPath } from "../../../tools/setup/programs";

export interface Hardware {
  platform?: NodeJS.Platform;
  arch?: NodeJS.Architecture;
}

/** The compiler is loaded before the platform is faked, because it is a native module for the real platform. */
const formatPreload = ({ platform = "linux", arch = "x64" }: Hardware) => `
require("@swc/core");
Object.defineProperty(process, "platform", { value: "${platform}" });
Object.defineProperty(process, "arch", { value: "${arch}" });
require("node:os").release = () => "1.0";
const fs = require("node:fs");
const { existsSync } = fs;
if (process.platform !== "linux") fs.existsSync = (path) => !/^\\/proc\\b/.test(path) && existsSync(path);
`;

export class Computer {
  readonly home = realpathSync(mkdtempSync(join(tmpdir(), "computer-")));

  /** The PATH has only a shell, and the programs that the test installs. */
  constructor() {
    mkdirSync(join(this.home, "bin"));
    symlinkSync(findOnPath("sh")!, join(this.home, "bin/sh"));
  }

  /** Installs a shell script, which can use the real computer's programs. @param path relative to the home folder */
  install(path: string, script: string): string {
    const file = join(this.home, path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, `#!/bin/sh\nPATH='${process.env.PATH}'\n${script}\n`, { mode: 0o755 });
    return file;
  }

  /** @returns what the JavaScript prints, followed by the message if its promise is rejected */
  run(script: string, hardware: Hardware = {}, variables: NodeJS.ProcessEnv = {}): Promise<string> {
    const caught = `(async () => { ${script} })().catch((error) => console.log(error.message))`;
    const args = ["--require", "./typescript.cjs", "--eval", formatPreload(hardware) + caught];
    const env = { PATH: join(this.home, "bin"), HOME: this.home, ...variables };
    return new Promise((resolve) => {
      execFile(process.execPath, args, { env }, (_, stdout, stderr) => resolve(stdout + stderr));
    });
  }

  remove(): void {
    rmSync(this.home, { recursive: true });
  }
}
