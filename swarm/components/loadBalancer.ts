import * as docker from "@pulumi/docker";
import * as pulumi from "@pulumi/pulumi";
import { hashForHaproxy } from "../../components/haproxyConfig";
import { reportProgress } from "../../components/progress";
import { renderHaproxyConfig } from "../../lib/haproxy/render";
import { buildDeclaration } from "../../lib/plan/declaration";
import { serversOf, type Topology } from "../../lib/plan/topology";
import { LabResource, LabComponent, type Args } from "../../lib/site/labResource";
import type { Findings } from "../../lib/site/planSite";
import type { ServingInputs } from "../resources/serving";
import { createSecret, fileAt, secretFile } from "./secret";
import { createService, type SwarmContext, type SwarmService } from "./service";
import type { SwarmWebApp } from "./webapp";

/** The files in which images/ha finds its configuration on a Swarm; see images/ha/src/paths.ts. */
const DECLARATION = "/etc/lab/declaration.json";
const PASSWORD_HASH = "/etc/lab/stats-password-hash";
const CERTIFICATE = "/etc/lab/tls.pem";

export interface SwarmLoadBalancerArgs {
  topology: Topology;
  image: pulumi.Input<string>;
  nodes: SwarmWebApp;
  findings: Pick<Findings, "toRestore">;
  swarm: SwarmContext;
}

/** A balancer on each engine of a Swarm, and their common configuration. */
export class SwarmLoadBalancer extends LabComponent {
  readonly service: SwarmService;
  /** Complete when the site serves. */
  readonly haproxyConfig: SwarmHaproxyConfig;

  constructor(name: string, args: SwarmLoadBalancerArgs, opts: pulumi.ComponentResourceOptions) {
    super("SwarmLoadBalancer", name, opts);
    const { topology, image, nodes, findings, swarm } = args;
    const { readyTimeout, statsPassword, tlsCertificate } = topology.config;
    const { balancer } = topology;
    const { identity } = swarm;
    const child = { parent: this };

    // A change of the declaration restarts all balancers. The nodes are left out, so that scaling restarts none.
    const declaration = buildDeclaration(topology, []);
    const data = JSON.stringify(declaration);
    const file = new docker.ServiceConfig(
      "declaration",
      {
        // As a secret, the text stays out of previews, which show the diff of haproxy.cfg instead.
        data: pulumi.secret(Buffer.from(data).toString("base64")),
      },
      { ...child, deleteBeforeReplace: false },
    );
    const hash = hashForHaproxy(statsPassword, identity);
    const password = createSecret("stats", { content: hash, identity }, child);
    const certificate =
      tlsCertificate &&
      createSecret("tls", { content: pulumi.secret(tlsCertificate), identity }, child);

    const service = createService(
      {
        container: balancer,
        image,
        swarm,
        secrets: [
          secretFile(password, PASSWORD_HASH),
          ...(certificate ? [secretFile(certificate, CERTIFICATE)] : []),
        ],
        configs: [{ ConfigID: file.id, ConfigName: file.name, File: fileAt(DECLARATION, 0o444) }],
      },
      { ...child, dependsOn: nodes.rolloutDone },
    );
    const { template, settings } = declaration;
    const inputs: Args<ServingInputs> = {
      balancer: balancer.containerName,
      balancerRun: service.run,
      runs: nodes.runs,
      text: renderHaproxyConfig(template, settings, serversOf(topology)),
      __proxy: { template, settings },
    };
    if (Object.keys(findings.toRestore).length > 0) inputs.waiting = findings.toRestore;
    const options = { ...child, timeoutSeconds: readyTimeout };
    const config = new SwarmHaproxyConfig("SwarmHaproxyConfig", "haproxy.cfg", inputs, options);
    reportProgress({ balancer: balancer.containerName, isOnSwarm: true }, config);
    this.service = service;
    this.haproxyConfig = config;
    this.registerOutputs({});
  }
}

class SwarmHaproxyConfig extends LabResource<ServingInputs> {
  declare readonly text: pulumi.Output<string>;
}
