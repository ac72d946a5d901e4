/**
 * Replaces several relays at the same time, so that each gets its old addresses again. A caller that has cached an
 * address would otherwise reach another service. Docker refuses a fixed address in a network without a configured subnet,
 * but it gives each container the lowest free one. The relays therefore start in the order of their old addresses.
 */
import { ip2long } from "netmask";
import { connectDocker } from "../../lib/engine/connect";
import { poll } from "../../lib/engine/poll";
import { stopAndRemoveContainer } from "../../lib/engine/remove";
import type { Context } from "../../lib/provider/resourceType";
import { LAB_NETWORK } from "../compose/nodeModel";
import { startNode, type ComposeNodeInputs } from "./composeNode";

/** IPv4 addresses by network name. */
type Addresses = Record<string, string>;

/** The addresses of the relays that this update has removed, by container name. */
const oldAddresses = new Map<string, Addresses>();
/** The removed relays for whose successors Pulumi has not asked yet; without `namePrefix`, which can change. */
const awaited = new Set<string>();

/** The relays that are about to start, and the promise of their order. */
let openGroup: { relays: ComposeNodeInputs[]; sorted: Promise<ComposeNodeInputs[]> } | undefined;

/** The longest wait for the other relays. After an error, Pulumi may never ask for them. */
const GROUP_WAIT_MS = 5000;

export async function removeRelay(relay: ComposeNodeInputs, { id }: Context): Promise<void> {
  awaited.add(relay.__service);
  oldAddresses.set(relay.name, await readAddresses(relay, id));
  await stopAndRemoveContainer(connectDocker().getContainer(id));
}

async function readAddresses({ networks }: ComposeNodeInputs, id: string): Promise<Addresses> {
  const { NetworkSettings } = await connectDocker().getContainer(id).inspect();
  const addresses: Addresses = {};
  for (const [network, { IPAddress }] of Object.entries(NetworkSettings.Networks)) {
    // Nobody calls a relay in the site's network.
    if (IPAddress && network !== networks?.[LAB_NETWORK]?.name) addresses[network] = IPAddress;
  }
  return addresses;
}

/** Whether a new relay lacks an address of its predecessor, as when a lower address was free. */
export async function hasMoved(relay: ComposeNodeInputs, id: string): Promise<boolean> {
  const addresses = await readAddresses(relay, id);
  const old = Object.entries(oldAddresses.get(relay.name) ?? {});
  return old.some(([network, address]) => addresses[network] !== address);
}

/** Starts a relay, in one run of Docker Compose with the others that are being replaced. @returns the container's id */
export async function startRelay(relay: ComposeNodeInputs, context: Context): Promise<string> {
  awaited.delete(relay.__service);
  openGroup ??= openNewGroup();
  openGroup.relays.push(relay);
  const sorted = await openGroup.sorted;
  // A Pulumi program can have several sites.
  const ofSite = sorted.filter(({ __project }) => __project === relay.__project);
  const position = ofSite.indexOf(relay);
  if (position === 0) return startNode(relay, context);

  const depends_on = {
    [ofSite[position - 1].__service]: { condition: "service_started", required: true },
  };
  try {
    return await startNode({ ...relay, service: { ...relay.service, depends_on } }, context);
  } catch (error) {
    // A relay that cannot start must not keep the later ones down. If the fault is in this relay, it fails again.
    if (context.signal.aborted) throw error;
    return startNode(relay, context);
  }
}

function openNewGroup() {
  const relays: ComposeNodeInputs[] = [];
  const countAwaited = () => Promise.resolve(awaited.size);
  const close = async () => {
    await poll(countAwaited, (count) => count === 0, { everyMs: 10, withinMs: GROUP_WAIT_MS });
    awaited.clear();
    openGroup = undefined;
    const addressesOf = ({ name }: ComposeNodeInputs) => oldAddresses.get(name) ?? {};
    return relays.sort((a, b) => compareAddresses(addressesOf(a), addressesOf(b)));
  };
  return { relays, sorted: close() };
}

/** Compares two relays by their addresses in the first network that they share. */
function compareAddresses(a: Addresses, b: Addresses): number {
  const shared = Object.keys(a).find((network) => network in b);
  return shared === undefined ? 0 : ip2long(a[shared]) - ip2long(b[shared]);
}
