/** A folder in which a user has installed this package, and types commands. */
import { execFile, execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { promisify } from "node:util";
import { pathWithCli, userEnvironment } from "./userEnvironment";

const checkout = resolve(__dirname, "../../..");

export class UserProject {
  /** Contains the project's folder, the packed package and the user's other files. */
  readonly home = mkdtempSync(join(tmpdir(), "user-project-"));
  readonly folder: string;
  /** Variables for all commands. */
  env: NodeJS.ProcessEnv = {};

  /** @param name of the folder, after which `init` names the site */
  constructor(name = "project") {
    this.folder = join(this.home, name);
    mkdirSync(this.folder);
  }

  /** From now on, the user has a Pulumi CLI on the PATH and a passphrase in the environment. */
  installPulumi(): void {
    this.env = {
      PATH: pathWithCli(),
      PULUMI_CONFIG_PASSPHRASE: "of a test",
      PULUMI_SKIP_UPDATE_CHECK: "true",
      // The offline CLI has its language host in this package.
      SCALING_LAB_FOLDER: checkout,
    };
  }

  /** Packs this checkout, or a released version of it. @returns the path of the archive */
  pack(version?: string): string {
    const folder = join(this.home, version ?? "current");
    mkdirSync(folder);
    if (version) {
      const files = execFileSync("git", ["archive", version], {
        cwd: checkout,
        maxBuffer: 2 ** 28,
      });
      execFileSync("tar", ["--extract"], { cwd: folder, input: files });
    }
    const args = ["pack", "--silent", "--pack-destination", folder];
    const cwd = version ? folder : checkout;
    return join(folder, execFileSync("npm", args, { cwd, encoding: "utf8" }).trim());
  }

  /** @param files contents by path */
  write(files: Record<string, string>): void {
    for (const [name, text] of Object.entries(files)) {
      mkdirSync(dirname(join(this.folder, name)), { recursive: true });
      writeFileSync(join(this.folder, name), text);
    }
  }

  read = (name: string): string => readFileSync(join(this.folder, name), "utf8");

  /** Runs a shell command. @returns its standard output @throws with all output if the command fails */
  async run(command: string, subfolder = ""): Promise<string> {
    const env = { ...userEnvironment(this.home), ...this.env };
    const options = { cwd: join(this.folder, subfolder), env, maxBuffer: 2 ** 26 };
    try {
      return (await promisify(execFile)("sh", ["-ec", command], options)).stdout;
    } catch (error) {
      const { message, stdout } = error as Error & { stdout: string };
      throw new Error(`${message}\n${stdout}`, { cause: error });
    }
  }

  remove(): void {
    rmSync(this.home, { recursive: true });
  }
}

/** The files on a page of the manual. The first line of each code block is a comment with the file's name. */
export function filesIn(page: string): Record<string, string> {
  const blocks = page.matchAll(/^```\w+\n(?:#|\/\/) (\S+)\n([^]*?)^```$/gm);
  return Object.fromEntries([...blocks].map(([, name, text]) => [name, text]));
}
