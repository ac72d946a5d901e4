/**
 * Compares the files with a site whose state is lost. The loss often includes `.env`, and the user has to learn that
 * before removing the site, whose containers may have the only copy of the values.
 */
import { join } from "node:path";
import type Docker from "dockerode";
import type { DeclaredLab } from "../../lib/checks/host";
import { connectDocker, ignoreNotFound } from "../../lib/engine/connect";
import { PROJECT_LABEL } from "../../lib/engine/labels";
import { backendsOf } from "../../lib/plan/topology";
import type { ComposeApp } from "../compose/app";
import { listContainers, serviceOf } from "../compose/containers";
import type { Service } from "../compose/model";
import { compareContainer, compareVariables } from "../migration/differences";
import { parseInvocation } from "../migration/invocation";
import { compareOriginals, readFirstDeployment } from "./originals";

/** What differs, such as `environment.PASSWORD`, in one container of a service. */
type Difference = [service: string, keys: string[]];

const inspect = (name: string) =>
  connectDocker().getContainer(name).inspect().catch(ignoreNotFound);

/** @returns problems; they never advise recreating a container, as the refusal of a switch does */
export async function compareWithLostSite(lab: DeclaredLab): Promise<string[]> {
  const { compose } = lab.topology.app;
  if (!compose) return [];
  const { folder, model } = compose;
  const envPath = join(folder, ".env");

  const differences: Difference[] = [];
  const onNodes: string[] = [];
  for (const { app, nodes } of backendsOf(lab.topology)) {
    const { service } = app.compose!;
    onNodes.push(service);
    const node = await inspect(nodes[0].containerName);
    if (!node) continue;
    const project = node.Config.Labels[PROJECT_LABEL] ?? model.name;
    if (project !== model.name) {
      return [
        `app: the site runs the project ${project}, but the files would deploy ${model.name}, with other volumes; ` +
          `restore COMPOSE_PROJECT_NAME=${project} in ${envPath}, or the setting appProject if the site had it`,
      ];
    }
    differences.push([service, await listVariableChanges(node, app.node!.service)]);
  }
  differences.push(...(await compareServices(compose, onNodes)));
  differences.push(...(await compareOriginals(readFirstDeployment(lab))));

  const lines = formatDifferences(differences);
  if (lines.length === 0) return [];
  const problem = [
    `app: the containers of the project ${model.name} differ from the files:`,
    ...lines,
    `Before you deploy, restore what is missing in ${envPath} and other env files, and undo edits that were never deployed.`,
    "Remove no container before that, because `docker inspect` shows its values.",
  ];
  return [problem.join("\n")];
}

async function compareServices(
  { folder, model }: ComposeApp,
  onNodes: string[],
): Promise<Difference[]> {
  const differences: Difference[] = [];
  for (const listed of await listContainers(model.name)) {
    const service = serviceOf(listed, model.name);
    if (service === undefined || onNodes.includes(service)) continue;
    const container = await inspect(listed.Id);
    if (!container) continue;
    if (service in model.services) {
      const variables = await listVariableChanges(container, model.services[service]);
      differences.push([service, [...variables, ...compareContainer(container, model, service)]]);
    } else if (container.State.Running && !parseInvocation(listed.Labels, folder)) {
      // The site has started it, for example through COMPOSE_PROFILES in `.env`.
      differences.push([service, ["the service is missing"]]);
    }
  }
  return differences;
}

async function listVariableChanges(container: Docker.ContainerInspectInfo, service: Service) {
  const image = await connectDocker().getImage(container.Image).inspect().catch(ignoreNotFound);
  return compareVariables(container, service, image && (image.Config.Env ?? []));
}

function formatDifferences(differences: Difference[]): string[] {
  const byService = new Map<string, string[]>();
  for (const [service, keys] of differences) {
    if (keys.length > 0) byService.set(service, [...(byService.get(service) ?? []), ...keys]);
  }
  return [...byService]
    .map(([service, keys]) => `  ${service}: ${[...new Set(keys)].join(", ")}`)
    .sort();
}
