import { toShortContainerId } from "../lib/engine/containerName";
import { spawnSync } from "node:child_process";
import { command, PROGRAM, STACK } from "./cli/command";
import { UsageError } from "./cli/usageError";
import { EVERY_KIND } from "./cli/scope";
import { readCluster } from "../lib/checks/readCluster";
import { findLab, requireBalancer } from "./site/lab";
import { withSharedLogin } from "../lib/engine/dockerCli";
import { suffixOf } from "../lib/settings/nodeName";
import type { SiteInventory } from "./site/inventory";
import { isServing } from "../lib/haproxy/serverStatus";

type Site = Pick<SiteInventory, "containers" | "services" | "web">;

/** The names of the services in the compose file, with the web service first. */
function listServices({ containers, services = [], web = "" }: Site): string[] {
  const routed = containers.map(({ name }) => suffixOf(name).slice(1));
  return [...new Set([web, ...routed, ...services.map(({ name }) => name)])].filter(Boolean);
}

/**
 * The suffix of the names of a service's nodes.
 *
 * @param service by default the web service
 * @throws UsageError if there is no such service
 */
export function findSuffix(site: Site, service = site.web): string {
  if (service === site.web) return "";
  const names = listServices(site);
  if (names.includes(service!)) return `.${service}`;
  const expected = names.join(" or ") || "nothing without a compose file";
  throw new UsageError(`--service: got ${service}, expected ${expected}`);
}

/** @throws Error if no node of this engine serves */
async function findServing(lab: SiteInventory, service?: string): Promise<string> {
  const suffix = findSuffix(lab, service);
  const { servers = [] } = await readCluster(requireBalancer(lab));
  const serving = servers.filter(isServing).map(({ name }) => name);
  const nodes = lab.containers.filter(
    (container) =>
      serving.includes(container.name) &&
      suffixOf(container.name) === suffix &&
      container.origin === "pulumi" &&
      container.state === "running" &&
      !container.isSpare,
  );
  const local = nodes.find(({ isElsewhere }) => !isElsewhere);
  if (local) return local.id;
  if (nodes.length > 0) {
    const places = nodes.map(({ engine, name }) => `${name} on ${engine}`).join(", ");
    throw new Error(
      `the nodes run on other machines: ${places}; run this on ${nodes[0].engine}: docker exec -it ${toShortContainerId(nodes[0].id)} COMMAND`,
    );
  }
  throw new Error(
    `no node${service ? ` of ${service}` : ""} serves; see: npx scaling-lab status --stack ${lab.stack}`,
  );
}

/** @throws Error with the command that helps, if the service has no container that can run a command */
async function findContainer(lab: SiteInventory, service?: string): Promise<string> {
  const others = (lab.services ?? []).filter(({ name }) => name === service);
  if (others.length === 0) return findServing(lab, service);
  const running = others.find(({ state }) => state === "running");
  if (running) return running.id;
  throw new Error(
    `${service} is not running; for a new container, use your usual Compose command in the folder of the compose file, with: run --rm --no-deps ${service} COMMAND`,
  );
}

/** The exit codes of `docker exec` if it cannot start the program. */
const NOT_STARTED = [126, 127];

export default command({
  about: "Runs a command, such as a migration or a console, in a serving node.",
  details:
    "The command has the node's version, variables, files and networks, also after a rollback. An update that replaces " +
    "the node stops the command. The exit code is the command's.",
  supports: EVERY_KIND,
  touches: ["nodes"],
  operands: "COMMAND…",
  endsWithCommand: true,
  options: {
    service: {
      value: "SERVICE",
      about: "a service of the compose file; by default the web service",
    },
    stack: STACK,
  },
  async run({ service }, words, { chooser }) {
    if (words.length === 0) throw new UsageError("expected a command, such as: sh");
    const lab = await findLab(await chooser.choose());
    const container = await findContainer(lab, service);
    const terminal = process.stdin.isTTY && process.stdout.isTTY ? ["--tty"] : [];
    const args = ["exec", "--interactive", ...terminal, container, ...words];
    const { status } = spawnSync("docker", args, {
      env: withSharedLogin(process.env),
      stdio: "inherit",
    });
    // Compose takes the service as the first word, but a program can have the same name, such as `node`.
    if (NOT_STARTED.includes(status ?? 1) && listServices(lab).includes(words[0])) {
      console.error(`To run a command in a service: ${PROGRAM} run --service ${words[0]} COMMAND`);
    }
    return status ?? 1;
  },
});
