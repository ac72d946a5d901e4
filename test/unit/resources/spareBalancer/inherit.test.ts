import type Docker from "dockerode";
import { inheritArgs } from "../../../../resources/spareBalancer/inherit";

test("a spare balancer gets what a transform has added, but not what the user has removed", () => {
  const info = {
    Config: { Env: ["PATH=/bin", "ROLE=balancer", "REMOVED=1", "ADDED=1"] },
    HostConfig: { Dns: ["10.0.0.53"], ExtraHosts: ["removed:10.0.0.1", "added:fd00::1"] },
    Mounts: [
      { Type: "bind", Source: "/a", Destination: "/removed", RW: true },
      { Type: "bind", Source: "/b", Destination: "/added", RW: false },
      { Type: "volume", Name: "f".repeat(64), Destination: "/of-the-image", RW: true },
    ],
    NetworkSettings: { Networks: { heig: {}, removed: {}, added: {} } },
  } as unknown as Docker.ContainerInspectInfo;
  const args = { image: "new", envs: ["ROLE=balancer"], networksAdvanced: [{ name: "heig" }] };
  const lastArgs = {
    image: "old",
    envs: ["REMOVED=1"],
    hosts: [{ host: "removed", ip: "10.0.0.1" }],
    mounts: [{ type: "bind", target: "/removed" }],
    networksAdvanced: [{ name: "removed" }],
  };
  const uploads = [{ file: "/added.list", contentBase64: "YQ==" }];
  expect(inheritArgs(args, lastArgs, { info, imageEnvs: ["PATH=/bin"], uploads })).toEqual({
    uploads,
    image: "new",
    dns: ["10.0.0.53"],
    envs: ["ADDED=1", "ROLE=balancer"],
    hosts: [{ host: "added", ip: "fd00::1" }],
    networksAdvanced: [{ name: "heig" }, { name: "added" }],
    volumes: [{ hostPath: "/b", containerPath: "/added", readOnly: true }],
  });
});
