import { readdirSync, readFileSync } from "node:fs";
import { ifAccessible } from "../engine/errors";

const UNPRIVILEGED_PORT_START = "/proc/sys/net/ipv4/ip_unprivileged_port_start";
/** The capabilities of a program with `setcap cap_net_bind_service=ep`, as in /proc/PID/status. */
const NET_BIND_SERVICE = /^CapEff:\s*0+400$/m;

/**
 * The lowest port that a rootless engine on this host can publish. `rootlesskit` binds the ports for the engine, and
 * the user may have given it the capability to bind all ports.
 */
export function readLowestPort(): number {
  const canBindLowPorts = readdirSync("/proc")
    .filter((name) => /^\d+$/.test(name))
    .some((pid) => {
      const status = readOrEmpty(`/proc/${pid}/status`);
      return status.startsWith("Name:\trootlesskit\n") && NET_BIND_SERVICE.test(status);
    });
  return canBindLowPorts ? 0 : Number(readOrEmpty(UNPRIVILEGED_PORT_START));
}

/** A process can exit at any time, and its files disappear with it. */
const readOrEmpty = (file: string) => ifAccessible(() => readFileSync(file, "utf8")) ?? "";
