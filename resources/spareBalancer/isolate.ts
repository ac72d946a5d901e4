/** Removes from a balancer whatever would let a second one disturb the site. Pure functions. */
import { LAB_LABEL, ROLE_LABEL, STACK_LABEL } from "../../lib/engine/labels";
import type { Declaration } from "../../lib/haproxy/protocol/declaration";
import { isBalancerFolder } from "../../lib/plan/balancerMounts";
import { KEY_FILE } from "../../lib/plan/containerSettings";
import type { Inputs } from "../../lib/provider/containers/properties";

/** Nothing listens on this port in the spare balancer. */
const CLOSED_PORT = 9;

export const SPARE_ROLE = "spare-balancer";

/** The end of the container's name. */
export const SPARE_SUFFIX = "-spare";

/**
 * @param args with only those ports that the spare balancer has to reserve
 * @param held the addresses of the running balancer
 */
export function isolateContainer(args: Inputs, held: string[]): Inputs {
  const { hostname, hosts = [], labels = [], name, networksAdvanced = [] } = args;
  const ownNames = new Set([name!, hostname ?? name!]);
  return {
    ...args,
    name: name + SPARE_SUFFIX,
    // Docker's DNS also lists a container under its host name.
    hostname: `ha${SPARE_SUFFIX}`,
    // A `bind` line can name the balancer.
    hosts: [...hosts, ...[...ownNames].map((host) => ({ host, ip: "127.0.0.1" }))],
    // The engine refuses another address that is in use.
    networksAdvanced: networksAdvanced.map(({ ipv4Address = "", name: network }) => ({
      name: network,
      ...(ipv4Address && !held.includes(ipv4Address) && { ipv4Address }),
    })),
    // The engine refuses a host port that is in use. Visitors must not reach the spare balancer through it.
    ports: args.ports?.map((port) => ({ ...port, internal: CLOSED_PORT })),
    publishAllPorts: false,
    // A user's labels can register the container with a proxy such as Traefik.
    labels: [
      ...labels.filter(({ label }) => label === LAB_LABEL || label === STACK_LABEL),
      { label: ROLE_LABEL, value: SPARE_ROLE },
    ],
    envs: args.envs?.filter((variable) => !variable.startsWith("CENTRAL_LOGS=")),
    // Without the key, the gossip agent does not start.
    uploads: args.uploads?.filter(({ file }) => file !== KEY_FILE.path),
    // A Docker health check that asks that agent can therefore never pass.
    wait: args.wait && !args.healthcheck?.tests?.some((part) => /\bserf\b/.test(part)),
    ...isolateMounts(args),
    restart: "no",
    maxRetryCount: undefined,
    // The container ends by signalling its process 1, which must be its own.
    pidMode: undefined,
  };
}

/** Where the balancer itself writes, the spare balancer uses the empty folders of its image. All else is read-only. */
function isolateMounts({ mounts, volumes }: Inputs): Pick<Inputs, "mounts" | "volumes"> {
  return {
    mounts: mounts
      ?.filter(({ target }) => !isBalancerFolder(target))
      .map((mount) => (mount.type === "tmpfs" ? mount : { ...mount, readOnly: true })),
    volumes: volumes
      ?.filter(({ containerPath }) => !isBalancerFolder(containerPath))
      .map((volume) => ({
        ...volume,
        readOnly: true,
        fromContainer: volume.fromContainer?.replace(/(:r[ow])?$/, ":ro"),
      })),
  };
}

/**
 * The declaration for a balancer that has no gossip, orders no certificate and sends no email.
 *
 * @param moved the spare balancer's address for each address of the running one, which a `bind` or `source` line can name
 */
export function isolateDeclaration(
  { drainTimeout, handMade, nodes, settings, template }: Declaration,
  moved: ReadonlyMap<string, string>,
): Declaration {
  const isolateLines = (text: string) =>
    text
      .replace(/\b\d+(\.\d+){3}\b/g, (address) => moved.get(address) ?? address)
      .replace(/^[ \t]*(?=email-alert\s)/gm, "$&# ");
  const ownLines = Object.entries<string>({ ...settings.ownLines }).map(([position, text]) => [
    position,
    isolateLines(text),
  ]);
  return {
    template: isolateLines(template),
    settings: {
      ...settings,
      ownLines: Object.fromEntries(ownLines) as typeof settings.ownLines,
      acmeServer: settings.acmeServer && `http://127.0.0.1:${CLOSED_PORT}/`,
    },
    nodes: nodes.map((node) => ({ ...node, hasAgent: false })),
    handMade,
    drainTimeout,
  };
}
