import * as pulumi from "@pulumi/pulumi";
import type { ContainerPlan } from "../../lib/engine/containerPlan";
import { SECRETS } from "../../lib/plan/containerSettings";
import { LabComponent, LabResource } from "../../lib/site/labResource";
import { splitIntoGroups } from "../../rollout/groups";
import type { ServingInputs } from "../resources/serving";
import { createSecret, secretFile } from "./secret";
import { createService, type SwarmContext } from "./service";

export interface SwarmWebAppArgs {
  nodes: ContainerPlan[];
  image: pulumi.Input<string>;
  /** Names of the nodes that already run. An update replaces them group by group. */
  running: ReadonlySet<string>;
  /** Name of the balancer's service. */
  balancer: string;
  /** Set if HAProxy does not run. Nothing can check a node until this service is updated. */
  repairedBalancer?: pulumi.Input<pulumi.Resource>;
  /** The `run` of each node after the last successful update. */
  released: Record<string, string>;
  /** The number of groups in which an update replaces the nodes. */
  groupCount: number;
  readyTimeout: number;
  swarm: SwarmContext;
}

/** The web nodes on a Swarm. Each node is a service, because with replicas of one service Swarm would choose which to remove. */
export class SwarmWebApp extends LabComponent {
  /** The output `run` of each node's service, by node name. */
  readonly runs: Record<string, pulumi.Output<string>> = {};
  /** Depend on these resources to wait until all running nodes are replaced. */
  readonly rolloutDone: pulumi.Resource[];

  constructor(name: string, args: SwarmWebAppArgs, opts: pulumi.ComponentResourceOptions) {
    super("SwarmWebApp", name, opts);
    const { nodes, image, running, balancer, groupCount, readyTimeout, swarm } = args;
    const { released, repairedBalancer } = args;
    const { app, identity } = swarm;

    const secrets = Object.entries(app.secrets).map(([file, text]) => {
      const content = pulumi.secret(text);
      const secret = createSecret(file, { content, identity }, { parent: this });
      return secretFile(secret, `${SECRETS.folder}/${file}`, parseInt(SECRETS.permissions, 8));
    });

    // With stop-first, a new task starts only after the old one has stopped.
    const timeoutSeconds = nodes[0].stopSeconds + readyTimeout;
    let previousGroup: pulumi.Resource[] = [];
    const undone: Record<string, string>[] = [];
    for (const [i, group] of splitIntoGroups(nodes, groupCount).entries()) {
      for (const node of group) {
        const dependsOn = running.has(node.name) ? previousGroup : [];
        const service = createService(
          { container: node, image, secrets, swarm },
          { parent: this, dependsOn },
        );
        this.runs[node.name] = service.run;
      }
      const runs = Object.fromEntries(group.map((node) => [node.name, this.runs[node.name]]));
      const existing = group.filter((node) => node.name in released);
      undone.unshift(Object.fromEntries(existing.map((node) => [node.name, released[node.name]])));
      // A run has a digest of the environment.
      const inputs = {
        balancer,
        runs,
        __readyTimeout: readyTimeout,
        __undo: pulumi.secret([...undone]),
      };
      const dependsOn = repairedBalancer ? [...previousGroup, repairedBalancer] : previousGroup;
      const options = { parent: this, dependsOn, timeoutSeconds };
      previousGroup = [
        new LabResource<ServingInputs>("SwarmNodesReady", `group${i + 1}`, inputs, options),
      ];
    }
    this.rolloutDone = running.size > 0 && !repairedBalancer ? previousGroup : [];
    this.registerOutputs({});
  }
}
