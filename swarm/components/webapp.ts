import * as pulumi from "@pulumi/pulumi";
import type { Nodes } from "../../components/webapp";
import { SECRETS } from "../../lib/plan/containerSettings";
import { splitIntoGroups } from "../../rollout/plan";
import { LabResource, LabComponent } from "../../plugins/labResource";
import type { ServingInputs } from "../resources/serving";
import { createSecret, secretFile } from "./secret";
import { createService, type SwarmSite } from "./service";

export type SwarmNodes = Pick<Nodes, "runs" | "last">;

/**
 * The web nodes on a Swarm. Each node is a service of its own. With one service for all nodes, Swarm would choose which
 * replica to remove.
 */
export class SwarmWebApp extends LabComponent implements SwarmNodes {
  readonly runs: Nodes["runs"] = {};
  readonly last: Nodes["last"];

  constructor(name: string, site: SwarmSite, image: pulumi.Input<string>) {
    super("SwarmWebApp", name, site);
    const { config, gossipKey, topology } = site;
    const [{ app, nodes, running }] = site.backends;
    const secrets = Object.entries(app.secrets).map(([file, text]) => {
      const content = pulumi.secret(text);
      const version = pulumi.interpolate`${gossipKey} ${file} ${content}`;
      const secret = createSecret(file, site, content, { parent: this }, version);
      return secretFile(secret, `${SECRETS.folder}/${file}`, parseInt(SECRETS.permissions, 8));
    });
    // A new task starts when the old one has ended.
    const seconds = nodes[0].stopSeconds + config.readyTimeout;
    let before: LabResource | undefined;
    for (const [i, group] of splitIntoGroups(nodes, config.rollingSteps || 4).entries()) {
      const inTurn = { parent: this, dependsOn: before ? [before] : [] };
      for (const member of group) {
        const options = running.has(member.name) ? inTurn : { parent: this };
        const service = createService(site, { member, image, secrets }, options);
        this.runs[member.name] = service.run;
      }
      const runs = Object.fromEntries(group.map((it) => [it.name, this.runs[it.name]]));
      const inputs: ServingInputs = { balancer: topology.balancer.containerName, runs };
      before = new LabResource("SwarmNodesReady", `group${i + 1}`, site, inputs, {
        ...inTurn,
        seconds,
      });
    }
    this.last = running.size > 0 ? [before!] : [];
    this.registerOutputs({});
  }
}
