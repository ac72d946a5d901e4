/** Networks, volumes, and the secrets and configs of a Swarm. Docker cannot change them. */
import { isDeepStrictEqual } from "node:util";
import type { NetworkArgs, SecretArgs, ServiceConfigArgs, VolumeArgs } from "@pulumi/docker";
import type { Unwrap } from "@pulumi/pulumi";
import type Docker from "dockerode";
import { connectDocker, isNotFound } from "../../../lib/engine/connect";
import type { Label } from "../../../lib/engine/labels";
import { poll } from "../../../lib/engine/poll";
import type { ResourceType } from "../../../plugins/resourceType";
import { describeNetwork, describeVolume } from "../../../plugins/containers/outputs";
import {
  compareInputs,
  LABELS,
  named,
  type Defaults,
  type Table,
  toApi,
} from "../../../plugins/containers/inputs";

type Kind = "Network" | "Volume" | "Secret" | "Config";

/** What the engine says of one of them. */
type Found = Partial<
  Docker.NetworkInspectInfo & Docker.VolumeInspectInfo & { ID: string; Spec: { Labels: object } }
>;

function define<Inputs extends { name?: string; labels?: Label[] }>(
  kind: Kind,
  table: Table,
  describe: (found: never) => object = () => ({}),
  defaults?: Defaults,
): ResourceType<Inputs> {
  const get = (id: string) => connectDocker()[`get${kind}`](id);
  const inspect = (id: string) => get(id).inspect() as Promise<Found>;
  return {
    ...compareInputs<Inputs>(table, undefined, defaults),

    async apply(inputs) {
      const docker = connectDocker() as unknown as Record<string, (it: object) => Promise<unknown>>;
      // Older engines accept a second network with the same name.
      const options = Object.assign(toApi(inputs, table) as Found, { CheckDuplicate: true });
      await docker[`create${kind}`](options).catch(async (error: Error) => {
        // An interrupted update can have created a secret or a config of a Swarm, whose name has a digest of its content.
        const found = await inspect(inputs.name!).catch((): Found => ({}));
        if (!options.Labels || !isDeepStrictEqual(found.Spec?.Labels, options.Labels)) throw error;
      });
      const found = await inspect(inputs.name!);
      return { ...describe(found as never), id: found.ID ?? found.Id ?? found.Name };
    },

    read: async (_inputs, { id }) => ({ outputs: describe((await inspect(id)) as never) }),

    async delete(_last, { id }) {
      await get(id).remove();
      // The engine keeps an overlay network until its last task has ended, and then accepts its name again.
      const isGone = () => inspect(id).then(() => false, isNotFound);
      await poll(isGone, (gone) => gone, { everyMs: 100, withinMs: 30_000 });
    },
  };
}

export const network = define<Unwrap<NetworkArgs>>(
  "Network",
  {
    ...named("name driver attachable ingress internal ipv6:EnableIPv6 options"),
    ...named("ipamDriver:Driver ipamOptions:Options", "IPAM."),
    ipamConfigs: {
      to: "IPAM.Config",
      of: named("subnet gateway ipRange:IPRange auxAddress:AuxiliaryAddresses"),
    },
    labels: LABELS,
  },
  describeNetwork,
  { "": { ipamDriver: "default" } },
);

export const volume = define<Unwrap<VolumeArgs>>(
  "Volume",
  {
    ...named("name driver driverOpts"),
    labels: LABELS,
  },
  describeVolume,
);

// The data is in base64.
const TEXT = { ...named("name data"), labels: LABELS };
export const secret = define<Unwrap<SecretArgs>>("Secret", TEXT);
/** Everyone who can use the engine can read it. */
export const serviceConfig = define<Unwrap<ServiceConfigArgs>>("Config", TEXT);
