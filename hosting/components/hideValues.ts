/** Marks the values of a compose file as secrets, which previews hide and the state encrypts. Only the keys listed here are shown. */
import * as pulumi from "@pulumi/pulumi";
import type { Args } from "../../lib/site/labResource";
import { mapValues, type NamedPart, type Service } from "../compose/model";

/** What a preview shows of an object, by key: `true` for the complete value. `*` stands for all other keys. */
interface Shown {
  [key: string]: true | Shown;
}

const show = (...keys: string[]): Shown => Object.fromEntries(keys.map((key) => [key, true]));

/** A preview shows the names, such as those of variables, but no value. */
const NAMES: Shown = {};

const SERVICE: Shown = {
  ...show("cap_add", "cap_drop", "cgroup", "cgroup_parent", "configs", "container_name", "cpus"),
  ...show("cpu_count", "cpu_percent", "cpu_period", "cpu_quota", "cpu_shares", "cpuset", "devices"),
  ...show("depends_on", "dns", "dns_opt", "dns_search", "domainname", "expose", "external_links"),
  ...show("extra_hosts", "gpus", "group_add", "hostname", "image", "init", "ipc", "links"),
  ...show("mac_address", "mem_limit", "mem_reservation", "mem_swappiness", "memswap_limit"),
  ...show("models", "network_mode", "oom_kill_disable", "oom_score_adj", "pid", "pids_limit"),
  ...show("platform", "ports", "privileged", "profiles", "pull_policy", "read_only", "restart"),
  ...show("runtime", "scale", "secrets", "security_opt", "shm_size", "stdin_open", "stop_signal"),
  ...show("stop_grace_period", "sysctls", "tmpfs", "tty", "ulimits", "user", "userns_mode"),
  ...show("volumes", "volumes_from", "working_dir"),
  environment: NAMES,
  build: {
    ...show("additional_contexts", "context", "dockerfile", "network", "no_cache", "platforms"),
    ...show("privileged", "pull", "secrets", "shm_size", "target"),
    args: NAMES,
  },
  deploy: show("mode", "placement", "replicas", "resources", "restart_policy", "update_config"),
  logging: { driver: true, options: NAMES },
  networks: {
    "*": show("aliases", "interface_name", "ipv4_address", "ipv6_address", "mac_address"),
  },
};

/** A network or a volume. The options of a driver can contain the password of a file server. */
const NAMED: Shown = {
  ...show("attachable", "driver", "enable_ipv4", "enable_ipv6", "external", "internal", "ipam"),
  name: true,
  driver_opts: show("device", "type"),
};

/** Whether a value contains credentials, as in `https://user:password@example.com/shop.git`. */
const hasLogin = (value: unknown) => /:\/\/[^/\s"]*@/.test(JSON.stringify(value));

function hide(value: unknown, shown?: true | Shown): unknown {
  if (shown === undefined || (shown === true && hasLogin(value))) return pulumi.secret(value);
  if (shown === true || value === null) return value;
  return mapValues(value as Record<string, unknown>, (part, key) =>
    hide(part, shown[key] ?? shown["*"]),
  );
}

export function hideValues(service: Service): Args<Service> {
  const set = Object.entries(service).filter(([, value]) => value !== undefined && value !== null);
  return hide(Object.fromEntries(set), SERVICE) as Args<Service>;
}

/** @param parts networks or volumes */
export const hideOptions = (parts?: Record<string, NamedPart>) =>
  parts && mapValues(parts, (part) => hide(part, NAMED) as Args<NamedPart>);
