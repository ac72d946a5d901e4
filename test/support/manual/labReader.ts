import { execFile } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { findFreePorts, findFreePortRange, findFreeSubnet } from "../../../lib/checks/freePorts";
import { engine, LabCheckout, type Outcome } from "../lab/checkout";
import { solveStep } from "./course";

/** Commands that other files test, and commands that start the tests. */
const SKIPPED = [
  "npx scaling-lab autoscale",
  "npx scaling-lab blackfriday",
  "npx scaling-lab machines",
  "npx scaling-lab report",
  // test/e2e/workshop/slow/course.test.ts
  "load",
  // test/e2e/lab/plainPulumi.test.ts
  "export PULUMI",
  "pulumi ",
  "npx scaling-lab setup",
  "npm run test:",
  "npm test",
  "git pull",
  // The copy's node_modules is a link to this checkout's, whose packages an installation would remove.
  "npm install",
  "mkdir infra",
  // The lab has no compose file.
  "npx pulumi config set appProject",
  "npx scaling-lab init",
  // test/e2e/tools/package.test.ts
  "npx scaling-lab passphrase",
];

/** Dockerfile of the user's application in the examples. */
const SHOP = `ARG BASE
FROM \${BASE}
RUN mkdir /etc/s6/app && printf '#!/bin/sh\\nexec node -e "%s"' 'require(\\"http\\").createServer((_, to) => to.end()).listen(8080)' \\
    >/etc/s6/app/run && chmod +x /etc/s6/app/run
`;

export const isRun = (line: string) => !SKIPPED.some((command) => line.startsWith(command));

/** Runs the manual's commands for the lab in a copy of this checkout, with the copy's names and ports. */
export class LabReader {
  /** The working directory, which each `cd` in a document changes. */
  private directory: string;
  /** The shell variables that earlier commands have set. */
  private readonly variables: Record<string, string> = {};

  private constructor(
    private readonly lab: LabCheckout,
    /** Settings of the stack `second`. */
    private readonly second: Record<string, string | number>,
    /** Settings of the student's cluster. */
    private readonly start: Record<string, string>,
  ) {
    this.directory = lab.folder;
  }

  static async create(name: string): Promise<LabReader> {
    const lab = await LabCheckout.create(name);
    await lab.succeed("stack", "select", lab.stack);
    const { httpPort, statsPort, adminPort, nodePorts } = await findFreePorts(`${name}2`);
    const subnet = await findFreeSubnet(engine, `${name}2`);
    mkdirSync(join(lab.folder, "shop"));
    writeFileSync(join(lab.folder, "shop/Dockerfile"), SHOP);
    const second = { namePrefix: `${name}2-`, subnet, httpPort, statsPort, adminPort, nodePorts };
    const port = await findFreePortRange(`${name}-start`, 1);
    return new LabReader(lab, second, { PREFIX: `${name}-`, HTTP_PORT: String(port) });
  }

  /** @throws with the output of the first command that fails */
  async runCommands(all: string[]): Promise<void> {
    const commands = all.filter(isRun);
    expect(commands).not.toEqual([]);
    for (const line of commands) {
      if (line.startsWith("cd ")) {
        this.directory = join(this.directory, line.slice("cd ".length));
        continue;
      }
      const [, exercise] = /^npx scaling-lab exercise (\w+)$/.exec(line) ?? [];
      if (exercise !== undefined) {
        // test/e2e/workshop/slow/exercises.test.ts solves the numbered exercises.
        if (/\d/.test(exercise)) continue;
        if (exercise !== "measure") solveStep(this.lab.folder, exercise);
      }
      const [, variable, command = line] = /^(\w+)=\$\((.*)\)$/.exec(line) ?? [];
      const { code, output } = await this.run(command);
      if (code !== 0) throw new Error(`${line}\nexited with ${code}:\n${output}`);
      if (variable) this.variables[variable] = output.trim();
    }
  }

  returnToCheckout(): void {
    this.directory = this.lab.folder;
  }

  async remove(): Promise<void> {
    this.returnToCheckout();
    await this.run("cd workshop/start && docker compose down --rmi local");
    await this.run("npx scaling-lab clean --yes --stack second");
    await this.lab.remove();
  }

  /** Adapts a command to the copy. Pulumi must not ask questions, and `npx` would use the original checkout. */
  private adapt(line: string): string {
    const { lab, second, start } = this;
    const { namePrefix, httpPort, statsPort, nodePorts } = lab.config;
    const prefixNames = (text: string) =>
      text.replace(/(?<![-\w])(ha|heig|s\d+|(?<!docker )logs)(?![-\w])/g, `${namePrefix}$1`);
    // Without these options, curl exits with 0 for any status.
    const curl = "curl --fail --fail-early ";
    return line
      .replaceAll("curl ", curl)
      .replaceAll(/npx pulumi (up|destroy)/g, "npx pulumi $1 --yes --skip-preview")
      .replaceAll("npx pulumi", `${lab.folder}/tools/pulumi/bin/pulumi --non-interactive`)
      .replaceAll("npx scaling-lab", `${lab.folder}/tools/pulumi/bin/scaling-lab`)
      .replace(/scaling-lab clean$/, "$& --yes")
      .replace(/config set (\w+) (?!\d$|"\$)\S+$/, (command, key: string) =>
        key in second ? `config set ${key} ${second[key]}` : command,
      )
      .replace("../shop", "shop")
      .replace(/docker (kill|stop|start|restart|logs|inspect|run|rm|top) .*?(?=$| \|)/, prefixNames)
      .replace(/docker exec (-u \w+ )?\S+/, prefixNames)
      .replace(/( stack .*)dev$/, `$1${lab.stack}`)
      .replace(/lab-(ha|webapp):dev/, `${namePrefix}lab-$1:${lab.stack}`)
      .replace("127.0.0.1:1936", `127.0.0.1:${statsPort}`)
      .replace("127.0.0.1:4000", `127.0.0.1:${nodePorts}`)
      .replace("127.0.0.1:8080", `127.0.0.1:${start.HTTP_PORT}`)
      .replace("http://127.0.0.1/", `http://127.0.0.1:${httpPort}/`);
  }

  private run(line: string): Promise<Outcome> {
    return new Promise((resolve) => {
      const options = {
        cwd: this.directory,
        maxBuffer: 2 ** 26,
        env: { ...process.env, ...this.start, ...this.variables },
      };
      execFile(
        "bash",
        ["-c", `set -eo pipefail; ${this.adapt(line)}`],
        options,
        (error, stdout, stderr) => {
          const code = error ? Number((error as { code?: number }).code ?? 1) : 0;
          resolve({ code, output: `${stdout}${stderr}` });
        },
      );
    });
  }
}
