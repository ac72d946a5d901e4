import type Docker from "dockerode";
import { findNodeVolumes } from "../../../../hosting/compose/webNodeVolumes";
import { imageProjectOf, type VolumeRecords } from "../../../../hosting/compose/volumeRecord";
import { MANUAL_NODE_LABEL, ROLE_LABEL } from "../../../../lib/engine/labels";

const node = (name: string, volume: string, labels = {}) =>
  ({
    Names: [`/${name}`],
    Labels: { [ROLE_LABEL]: "backend", ...labels },
    Mounts: [{ Destination: "/data", Name: volume }],
  }) as unknown as Docker.ContainerInfo;

const A = { "/data": "a" };
const B = { "/data": "b" };

test.each<[string, Docker.ContainerInfo[], VolumeRecords, VolumeRecords]>([
  ["one node", [node("x-s1", "a")], {}, { s1: A }],
  ["a shared volume", [node("x-s1", "a"), node("x-s2", "a")], {}, { s1: A }],
  ["separate volumes", [node("x-s1", "a"), node("x-s2", "b")], {}, { s1: A, s2: B }],
  ["a removed node", [node("x-s1", "a")], { s2: B }, { s1: A, s2: B }],
  ["an outdated record", [node("x-s1", "b")], { s1: A }, { s1: B }],
  ["a parked node", [node("x-s1-previous", "a"), node("x-s1", "b")], {}, { s1: A }],
  ["a volume of the user's program", [node("x-s1", "named")], {}, {}],
  ["a manually added node", [node("x-s9", "b", { [MANUAL_NODE_LABEL]: "s9" })], {}, {}],
  ["another prefix", [node("y-s1", "a")], {}, {}],
])("the volumes of the nodes, with %s", (_, containers, records, expected) => {
  const volumes = { labelled: [], anonymous: new Set(["a", "b"]), records };
  expect(findNodeVolumes(imageProjectOf("x-"), containers, volumes)).toEqual(expected);
});
