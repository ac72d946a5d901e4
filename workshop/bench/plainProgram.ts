/**
 * The lab's images, network and containers with only `@pulumi/docker`: no checks, no rollout and no haproxy.cfg.
 * pulumiTimes.ts copies this file into a project of its own.
 */
import * as docker from "@pulumi/docker";
import * as pulumi from "@pulumi/pulumi";

const config = new pulumi.Config();
const prefix = config.require("prefix");
const contexts = config.require("contexts");

const network = new docker.Network("network", { name: `${prefix}network` });

function buildImage(name: string, args?: Record<string, pulumi.Input<string>>) {
  const context = `${contexts}/${name}`;
  return new docker.Image(name, {
    imageName: `${prefix}${name}`,
    build: { context, args, platform: config.require("platform") },
    skipPush: true,
  });
}

function runContainer(name: string, role: string, image: docker.Image) {
  return new docker.Container(name, {
    name: `${prefix}${name}`,
    hostname: name,
    image: image.repoDigest,
    envs: [`ROLE=${role}`, `TAG=${name}`, "ORIGIN=pulumi", "PORT=3000"],
    networksAdvanced: [{ name: network.name, aliases: [name, "members"] }],
    uploads: [{ file: "/etc/serf/key", content: config.require("gossipKey") }],
  });
}

const base = buildImage("base");
const onBase = { BASE: base.imageName, BASE_ID: base.repoDigest };
const webapp = buildImage("webapp", onBase);
runContainer("ha", "balancer", buildImage("ha", onBase));
for (let i = 1; i <= config.requireNumber("nodeCount"); i++)
  runContainer(`s${i}`, "backend", webapp);
