import * as pulumi from "@pulumi/pulumi";
import { renderHaproxyConfig } from "../lib/haproxy/render";
import { hashPassword } from "../lib/haproxy/statsPassword";
import { declare } from "../lib/plan/declare";
import { readySeconds } from "../rollout/readySeconds";
import { serversOf } from "../lib/plan/topology";
import type { HaproxyConfigInputs } from "../plugins/lab/haproxyConfig";
import { LabResource } from "../plugins/labResource";
import type { LoadBalancer } from "./loadBalancer";
import type { Site } from "./site";
import type { Nodes } from "./webapp";

export interface HaproxyConfigArgs {
  site: Site;
  balancer: LoadBalancer;
  nodes: Nodes;
  /** What the balancer gets beside the file. */
  more?: Partial<HaproxyConfigInputs>;
  /** What has to be complete before, beside the nodes. */
  after?: pulumi.Resource[];
}

/** The hash of a password, which HAProxy can check. */
export const hashFor = ({ gossipKey }: Site, password: string) =>
  pulumi.secret(gossipKey).apply((key) => hashPassword(password, key));

/**
 * haproxy.cfg in the balancer: lib/haproxy/haproxy.cfg.hbs with a line for each node. Its diff is the diff of the file. A
 * change updates the running balancer. The update ends when every declared node has passed a health check.
 */
export class HaproxyConfig extends LabResource {
  constructor(name: string, { site, balancer, nodes, more, after = [] }: HaproxyConfigArgs) {
    const { config, found, topology } = site;
    const { statsPassword } = config;
    const declaration = declare(topology, serversOf(topology));
    const inputs: HaproxyConfigInputs = {
      container: balancer.container,
      text: renderHaproxyConfig(declaration.template, declaration.settings, declaration.nodes),
      backends: nodes.runs,
      ...(statsPassword && { statsPasswordHash: hashFor(site, statsPassword) }),
      ...(Object.keys(found.waiting).length > 0 && { waiting: found.waiting }),
      __declaration: declaration,
      __steps: pulumi.all(nodes.steps),
      ...more,
    };
    const seconds = readySeconds(config, topology.app) + topology.drainTimeout;
    const dependsOn = [...nodes.last, ...after];
    super("HaproxyConfig", name, site, inputs, { parent: balancer, dependsOn, seconds });
  }
}
