/** A small Pulumi program in its own folder. It uses the plugins of this checkout. */
import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";

const checkout = join(__dirname, "../../..");
const plugins = join(checkout, "plugins");

export class SmallProgram {
  private readonly folder = mkdtempSync(join(tmpdir(), "small-program-"));

  private constructor(private readonly env: Record<string, string>) {}

  /**
   * @param files contents by path; `index.ts` is the program
   * @param env variables for all commands
   */
  static async create(files: Record<string, string>, env: Record<string, string> = {}) {
    const program = new SmallProgram(env);
    symlinkSync(join(checkout, "node_modules"), join(program.folder, "node_modules"));
    const settings = {
      "Pulumi.yaml": "name: small\nruntime: nodejs\n",
      "package.json": '{ "main": "index.ts" }',
      "tsconfig.json": '{ "compilerOptions": { "module": "node16" } }',
    };
    for (const [path, text] of Object.entries({ ...settings, ...files })) program.write(path, text);
    await program.run("stack init dev");
    return program;
  }

  write(path: string, text: string): void {
    mkdirSync(dirname(join(this.folder, path)), { recursive: true });
    writeFileSync(join(this.folder, path), text, { mode: 0o644 });
  }

  /**
   * Runs the Pulumi CLI and returns its output, even if it fails.
   *
   * @param command such as `preview --diff`
   * @param env variables for this command, which the program can read
   */
  run(command: string, env: Record<string, string> = {}): Promise<string> {
    const options = {
      cwd: this.folder,
      maxBuffer: 2 ** 26,
      env: {
        ...process.env,
        PATH: [join(plugins, "docker"), join(plugins, "lab"), process.env.PATH].join(":"),
        PULUMI_BACKEND_URL: `file://${this.folder}`,
        PULUMI_CONFIG_PASSPHRASE: "",
        PULUMI_NODEJS_TRANSPILE_ONLY: "true",
        ...this.env,
        ...env,
      },
    };
    const cli = join(checkout, "node_modules", ".bin", "pulumi");
    return new Promise((resolve) => {
      execFile(cli, command.split(" "), options, (_error, stdout, stderr) =>
        resolve(stdout + stderr),
      );
    });
  }

  up = (env: Record<string, string> = {}) => this.run("up --yes --skip-preview --diff", env);

  /** The changes that `preview --diff` shows; see {@link listChanges}. */
  preview = async (env: Record<string, string> = {}) =>
    listChanges(await this.run("preview --diff", env));

  /** The changes that a refresh finds. */
  refresh = async () => listChanges(await this.run("refresh --yes --skip-preview --diff"));

  remove(): void {
    rmSync(this.folder, { recursive: true, force: true });
  }
}

/**
 * Lists the changes in a diff, one for each resource, such as `~ s1 restart: "no" => "always"`. A created or
 * deleted resource has no details.
 */
export function listChanges(output: string): string[] {
  const changes: string[] = [];
  for (const block of output.split(/^(?= {4}\S)/m)) {
    const [, operation, name] =
      /^ {4}(\S+?) ?(?:docker|lab):.*?\[urn=\S+::(\S+)\]/s.exec(block) ?? [];
    if (operation === undefined) continue;
    const details = operation.length === 1 && operation !== "~" ? [] : listDetails(block);
    changes.push([`${operation} ${name}`, ...details].join(" "));
  }
  return changes.sort();
}

/** Changed values and the added or removed properties, without ids and digests. */
function listDetails(block: string): string[] {
  return block
    .split("\n")
    .filter((line) => /=>|^ {6}[-+] \w/.test(line))
    .map((line) => line.replace(/^[ ~]+|[[{ ]+$/g, "").replace(/ +:/, ":"))
    .map((line) => line.replace(/"\S*[0-9a-z]{25,}"/g, "<id>"));
}
