/**
 * Imitates the parts of HAProxy that the configurator uses: the master CLI and `haproxy -c`. Unlike a real
 * HAProxy, it can refuse any command or exit during any command.
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer, type Server, type Socket } from "node:net";
import { join } from "node:path";
import type { paths } from "../../../images/ha/src/paths";
import { listServers } from "../../../images/ha/src/servers";
import type { ProxyNode } from "../../../lib/haproxy/render";

/** A line that `haproxy -c` refuses. */
export const NOT_PARSED = "this does not parse";
/** A line that `haproxy -c` accepts, but the worker cannot start with. */
export const NOT_STARTED = "this does not start";

export interface FakeServer extends ProxyNode {
  status: string;
  check: string;
  /** HTTP status of the last check; 503 if absent. */
  checkStatus?: string;
  /** Open requests; 0 if absent. */
  sessions?: number;
  successes?: number;
  /** Time since the status changed, s; 0 if absent. */
  unchangedFor?: number;
  /** Value of the server's sticky cookie; empty if absent. */
  cookie?: string;
}

export class FakeHaproxy {
  /** All received commands, without the prefix `@1` for the worker. */
  readonly commands: string[] = [];
  /** The servers of the worker. Undefined if no worker runs. */
  servers?: Map<string, FakeServer>;
  pid = 6;
  /** Seconds since the last request to the nodes. */
  idleSeconds = -1;
  /** Requests that no server has taken. */
  refused = 0;
  /**
   * Called for each command. Returns the response, `die` to make the worker exit, or undefined for the default. With
   * `{ last }`, the connection closes after that response, without the terminating empty line.
   */
  onCommand: (command: string) => string | { last: string } | undefined = () => undefined;

  private readonly server: Server;

  private constructor(private readonly config: string) {
    this.server = createServer((socket) => this.serve(socket));
  }

  /** Moves the configurator's files to `folder`, puts a fake `haproxy` on PATH and opens the master CLI. */
  static async start(folder: string, filePaths: typeof paths): Promise<FakeHaproxy> {
    for (const name of Object.keys(filePaths)) {
      Object.assign(filePaths, { [name]: join(folder, name) });
    }
    mkdirSync(filePaths.nodes);
    mkdirSync(join(folder, "bin"));
    const parser = `#!/bin/sh\nfor last; do :; done\n! grep "${NOT_PARSED}" "$last"\n`;
    writeFileSync(join(folder, "bin/haproxy"), parser, { mode: 0o755 });
    process.env.PATH = `${join(folder, "bin")}:${process.env.PATH}`;
    const haproxy = new FakeHaproxy(filePaths.config);
    await new Promise<void>((resolve) => haproxy.server.listen(filePaths.master, resolve));
    return haproxy;
  }

  stop(): Promise<void> {
    return new Promise((resolve) => {
      this.server.close(() => resolve());
    });
  }

  get id(): string {
    return `${this.pid} 1`;
  }

  /** Starts a worker with the current haproxy.cfg. @returns whether it started */
  startWorker(): boolean {
    const text = existsSync(this.config) ? readFileSync(this.config, "utf8") : NOT_STARTED;
    if (text.includes(NOT_STARTED) || text.includes(NOT_PARSED)) return false;
    const servers = listServers(text).map((server) => ({ ...server, status: "UP", check: "L7OK" }));
    this.servers = new Map(servers.map((server) => [server.name, server]));
    this.pid++;
    return true;
  }

  private serve(socket: Socket): void {
    socket.setEncoding("utf8").on("error", () => undefined);
    socket.on("data", (line: string) => {
      // s6 restarts HAProxy after it has exited.
      if (this.servers === undefined) this.startWorker();
      for (const command of line.trim().split("; ")) {
        const plain = command.replace(/^@1 /, "");
        this.commands.push(plain);
        const scripted = this.onCommand(plain);
        if (scripted === "die") {
          this.servers = undefined;
          socket.destroy();
          return;
        }
        if (typeof scripted === "object") {
          socket.end(`${scripted.last}\n`);
          return;
        }
        const response = scripted ?? (plain === "reload" ? this.reload() : this.runInWorker(plain));
        socket.write(response === "" ? "\n" : `${response}\n\n`);
      }
    });
  }

  private showStates(): string {
    const rows = [...this.servers!.values()].map(({ name, status }) =>
      ["nodes", name, { MAINT: 1, DRAIN: 8 }[status] ?? 0, 6, 1, 1].join(" "),
    );
    const columns = "be_name srv_name srv_admin_state srv_check_state srv_uweight srv_iweight";
    return ["1", `# ${columns}`, ...rows].join("\n");
  }

  private reload(): string {
    return this.startWorker() ? "Success=1" : "Success=0\n--\n[ALERT] it does not start";
  }

  private runInWorker(command: string): string {
    if (this.servers === undefined) return "Can't find the target PID matching the prefix '@1'";
    if (command === "show info") return `Pid: ${this.pid}\nStart_time_sec: 1`;
    if (command.startsWith("show stat -1 4")) return this.showStat();
    if (command.startsWith("show stat -1 2")) return this.showTotals();
    if (command === "show servers state") return this.showStates();
    if (command.startsWith("show stat -1 1")) return "# pxname,svname,status,scur";
    if (command === "show proc") return "#<PID> <type>";
    if (command.startsWith("show table ")) return "# table: any";
    if (/^(add|clear|show) map |^show sess/.test(command)) return "";
    if (command === "dump stats-file") return "#fe guid\n\n#be guid";
    const [, verb, name, rest] = /^(.*) nodes\/(\S+) ?(.*)$/.exec(command) ?? [];
    const server = this.servers.get(name);
    if (verb === "add server") {
      const [address, port] = rest.split(" ")[0].split(":");
      const added = { name, address, port: Number(port), status: "MAINT", check: "INI" };
      this.servers.set(name, added);
      return "New server registered.";
    }
    if (server === undefined) return "No such server.";
    if (verb === "del server") {
      this.servers.delete(name);
      return "Server deleted.";
    }
    const moved = /^addr (\S+) port (\d+)$/.exec(rest);
    if (moved) {
      const before = server.address;
      Object.assign(server, { address: moved[1], port: Number(moved[2]) });
      return `IP changed from '${before}' to '${moved[1]}' by 'stats socket command'`;
    }
    if (rest === "state maint") server.status = "MAINT";
    if (rest === "state drain") server.status = "DRAIN";
    if (rest === "state ready" && server.status !== "DOWN") server.status = "UP";
    if (rest === "health down") server.status = "DOWN";
    if (rest === "health up") server.status = "UP";
    return "";
  }

  private showStat(): string {
    const rows = [...this.servers!.values()].map(
      ({
        name,
        address,
        port,
        status,
        check,
        checkStatus = "503",
        sessions = 0,
        successes = 0,
        cookie = "",
        unchangedFor = 0,
      }) =>
        `nodes,${name},${status},${address}:${port},${sessions},${check},${checkStatus},,${cookie},${successes},${unchangedFor}`,
    );
    const header =
      "# pxname,svname,status,addr,scur,check_status,check_code,last_chk,cookie,hrsp_2xx,lastchg";
    return [header, ...rows].join("\n");
  }

  private showTotals(): string {
    return `# pxname,svname,scur,req_tot,hrsp_5xx,lastsess,econ\nnodes,BACKEND,0,0,0,${this.idleSeconds},${this.refused}`;
  }
}
