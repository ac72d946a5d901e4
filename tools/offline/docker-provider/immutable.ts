/** Networks, volumes, and the secrets and configs of a Swarm. Docker cannot change any of these after creation. */
import type { NetworkArgs, SecretArgs, ServiceConfigArgs, VolumeArgs } from "@pulumi/docker";
import type { Unwrap } from "@pulumi/pulumi";
import type Docker from "dockerode";
import { connectDocker, isNotFound } from "../../../lib/engine/connect";
import type { Label } from "../../../lib/engine/labels";
import { poll } from "../../../lib/engine/poll";
import type { ResourceType } from "../../../lib/provider/resourceType";
import { toNetworkOutputs, toVolumeOutputs } from "../../../lib/provider/containers/outputs";
import {
  compareInputs,
  LABELS,
  buildPropertyTable,
  type Defaults,
  type PropertyTable,
  toApi,
} from "../../../lib/provider/containers/inputs";

type Kind = "Network" | "Volume" | "Secret" | "Config";

/** What the engine reports about any of these objects. */
type InspectInfo = Partial<Docker.NetworkInspectInfo & Docker.VolumeInspectInfo & { ID: string }>;

function define<Inputs extends { name?: string; labels?: Label[] }>(
  kind: Kind,
  table: PropertyTable,
  toOutputs: (info: never) => object = () => ({}),
  defaults?: Defaults,
): ResourceType<Inputs> {
  const get = (id: string) => connectDocker()[`get${kind}`](id);
  const inspect = (id: string) => get(id).inspect() as Promise<InspectInfo>;
  return {
    ...compareInputs<Inputs>(table, undefined, defaults),

    async apply(inputs) {
      const docker = connectDocker() as unknown as Record<
        string,
        (options: object) => Promise<unknown>
      >;
      // Older engines accept a second network with the same name.
      const options = Object.assign(toApi(inputs, table) as InspectInfo, { CheckDuplicate: true });
      await docker[`create${kind}`](options);
      const info = await inspect(inputs.name!);
      return { ...toOutputs(info as never), id: info.ID ?? info.Id ?? info.Name };
    },

    read: async (_inputs, { id }) => ({ outputs: toOutputs((await inspect(id)) as never) }),

    async delete(_last, { id }) {
      await get(id).remove();
      // The engine keeps an overlay network until its last task has exited, and only then accepts its name again.
      const isGone = () => inspect(id).then(() => false, isNotFound);
      await poll(isGone, (gone) => gone, { everyMs: 100, withinMs: 30_000 });
    },
  };
}

export const network = define<Unwrap<NetworkArgs>>(
  "Network",
  {
    ...buildPropertyTable("name driver attachable ingress internal ipv6:EnableIPv6 options"),
    ...buildPropertyTable("ipamDriver:Driver ipamOptions:Options", "IPAM."),
    ipamConfigs: {
      to: "IPAM.Config",
      of: buildPropertyTable("subnet gateway ipRange:IPRange auxAddress:AuxiliaryAddresses"),
    },
    labels: LABELS,
  },
  toNetworkOutputs,
  { "": { ipamDriver: "default" } },
);

export const volume = define<Unwrap<VolumeArgs>>(
  "Volume",
  {
    ...buildPropertyTable("name driver driverOpts"),
    labels: LABELS,
  },
  toVolumeOutputs,
);

// The data is in base64.
const SWARM_DATA = { ...buildPropertyTable("name data"), labels: LABELS };
export const swarmSecret = define<Unwrap<SecretArgs>>("Secret", SWARM_DATA);
/** Unlike a secret, a config is readable by everyone who can use the engine. */
export const serviceConfig = define<Unwrap<ServiceConfigArgs>>("Config", SWARM_DATA);
