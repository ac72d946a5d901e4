/**
 * Converts what earlier releases have stored in Pulumi's state into the current shape, once on reading: in
 * stackState.ts for the program and the commands, and in lib/provider/pluginServer.ts for the provider.
 *
 * Two kinds of differences cannot be converted, and are handled where they matter: facts that a release did not record,
 * and what Pulumi or the official Docker provider compare themselves, which needs `aliases` or `ignoreChanges`.
 */

const PROJECT = "lab:index:ComposeProject";
const SERVICES = "lab:index:ComposeServices";

interface Resource {
  type: string;
  outputs?: object;
}

/** See hosting/resources/servicesInputs.ts. */
interface StoredServices {
  services?: object;
  volumes?: Record<string, { name: string; external?: boolean }>;
}

/** Adds the inputs of a resource that an earlier release did not have. */
export function upgradeInputs(type: string, inputs: object): object {
  if (type !== SERVICES) return inputs;
  const { services = {} }: StoredServices = inputs;
  return { __all: Object.keys(services), ...inputs };
}

/** Converts the resources of one site. */
export function upgradeSite<T extends Resource>(site: T[]): T[] {
  return site.map((resource) => {
    if (resource.type !== PROJECT) return resource;
    return { ...resource, outputs: addExternalVolumes(resource.outputs ?? {}, site) };
  });
}

/** Earlier releases record the external volumes only with the services. */
function addExternalVolumes(project: { externalVolumes?: string[] }, site: Resource[]): object {
  const names = new Set(project.externalVolumes);
  for (const { type, outputs = {} } of site) {
    if (type !== SERVICES) continue;
    const { volumes = {} }: StoredServices = outputs;
    for (const { name, external } of Object.values(volumes)) {
      if (external) names.add(name);
    }
  }
  return { ...project, externalVolumes: [...names] };
}
