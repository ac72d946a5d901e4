import * as docker from "@pulumi/docker";
import * as pulumi from "@pulumi/pulumi";
import { hashFor } from "../../components/haproxyConfig";
import { revisionOf } from "../../lib/haproxy/protocol/declaration";
import { renderHaproxyConfig } from "../../lib/haproxy/render";
import { declare } from "../../lib/plan/declare";
import { serversOf } from "../../lib/plan/topology";
import { LabResource, LabComponent } from "../../plugins/labResource";
import type { ServingInputs } from "../resources/serving";
import { createSecret, fileAt, secretFile } from "./secret";
import { createService, type SwarmSite } from "./service";
import type { SwarmNodes } from "./webapp";

/** The files in which images/ha finds its configuration on a Swarm; see images/ha/src/paths.ts. */
const DECLARATION = "/etc/lab/declaration.json";
const PASSWORD_HASH = "/etc/lab/stats-password-hash";
const CERTIFICATE = "/etc/lab/tls.pem";

/** A balancer on each engine of a Swarm, and their common configuration. */
export class SwarmLoadBalancer extends LabComponent {
  constructor(
    name: string,
    site: SwarmSite,
    image: pulumi.Input<string>,
    { runs, last }: SwarmNodes,
  ) {
    super("SwarmLoadBalancer", name, site);
    const { config, found, topology } = site;
    const { readyTimeout, statsPassword, tlsCertificate: pem } = config;
    const { balancer } = topology;
    const child = { parent: this };

    // The declaration has no nodes, so it does not change when nodes are added or removed. A change restarts all
    // balancers.
    const declaration = declare(topology, []);
    const data = JSON.stringify(declaration);
    const file = new docker.ServiceConfig(
      "declaration",
      {
        name: `${topology.network.name}-declaration-${revisionOf(declaration)}`,
        data: Buffer.from(data).toString("base64"),
      },
      { ...child, deleteBeforeReplace: false },
    );
    const hash = hashFor(site, statsPassword);
    const password = createSecret("stats", site, hash, child);

    const certificate = pem && createSecret("tls", site, pulumi.secret(pem), child);

    const service = createService(
      site,
      {
        member: balancer,
        image,
        secrets: [
          secretFile(password, PASSWORD_HASH),
          ...(certificate ? [secretFile(certificate, CERTIFICATE)] : []),
        ],
        configs: [{ ConfigID: file.id, ConfigName: file.name, File: fileAt(DECLARATION, 0o444) }],
      },
      { ...child, dependsOn: last },
    );
    const { template, settings } = declaration;
    const inputs: ServingInputs = {
      balancer: balancer.containerName,
      balancerRun: service.run,
      runs,
      ...(Object.keys(found.waiting).length > 0 && { waiting: found.waiting }),
      text: renderHaproxyConfig(template, settings, serversOf(topology)),
      __proxy: { template, settings },
    };
    const options = { ...child, seconds: readyTimeout };
    new LabResource("SwarmHaproxyConfig", "haproxy.cfg", site, inputs, options);
    this.registerOutputs({});
  }
}
