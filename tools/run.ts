import { spawnSync } from "node:child_process";
import { command, STACK } from "./cli/command";
import { UsageError } from "./cli/usageError";
import { EVERY_KIND } from "./cli/scope";
import { readCluster } from "../lib/checks/readCluster";
import { findLab, requireBalancer } from "./site/lab";
import { withSharedLogin } from "../lib/engine/dockerCli";
import { suffixOf } from "../lib/settings/nodeName";
import type { SiteInventory } from "./site/inventory";
import { isServing } from "../lib/haproxy/serverStatus";

/**
 * The suffix of the names of a service's nodes.
 *
 * @param service by default the web service
 * @throws UsageError if no nodes run this service
 */
export function findSuffix(
  { containers, web }: Pick<SiteInventory, "containers" | "web">,
  service = web,
) {
  if (service === web) return "";
  const suffixes = new Set(containers.map(({ name }) => suffixOf(name)).filter(Boolean));
  if (suffixes.has(`.${service}`)) return `.${service}`;
  const names = [...(web ? [web] : []), ...[...suffixes].map((suffix) => suffix.slice(1))];
  const expected = names.join(" or ") || "nothing without a compose file";
  throw new UsageError(`--service: got ${service}, expected ${expected}`);
}

/** @throws Error if no node of this engine serves */
async function findServing(lab: SiteInventory, service?: string): Promise<string> {
  const suffix = findSuffix(lab, service);
  const { servers = [] } = await readCluster(requireBalancer(lab));
  const serving = servers.filter(isServing).map(({ name }) => name);
  const node = lab.containers.find(
    (container) =>
      serving.includes(container.name) &&
      suffixOf(container.name) === suffix &&
      container.origin === "pulumi" &&
      !container.isElsewhere &&
      !container.isSpare,
  );
  if (node) return node.id;
  throw new Error(
    `no node${service ? ` of ${service}` : ""} serves; see: npx scaling-lab status --stack ${lab.stack}`,
  );
}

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
    service: { value: "SERVICE", about: "a service in `routes`; by default the web service" },
    stack: STACK,
  },
  async run({ service }, words, { chooser }) {
    if (words.length === 0) throw new UsageError("expected a command, such as: sh");
    const node = await findServing(await findLab(await chooser.choose()), service);
    const terminal = process.stdin.isTTY && process.stdout.isTTY ? ["--tty"] : [];
    const args = ["exec", "--interactive", ...terminal, node, ...words];
    const { status } = spawnSync("docker", args, {
      env: withSharedLogin(process.env),
      stdio: "inherit",
    });
    return status ?? 1;
  },
});
