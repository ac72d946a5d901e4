/** Lets the user choose the web service if the compose file is ambiguous. */
import { readDockerfileOf } from "../../hosting/compose/bases";
import { imageOf, type ComposeModel } from "../../hosting/compose/model";
import { isLabelled } from "../../hosting/compose/webService";
import { ignoreEngineError } from "../../lib/engine/errors";
import { listImagePorts } from "../../lib/engine/image";
import { listExposed } from "./files";
import { promptUser, PROGRAM } from "../cli/command";
import { UsageError } from "../cli/usageError";
import { readDefaultAddress } from "../../hosting/migration/addresses";
import { deriveSiteSettings, type DerivedSite } from "../../hosting/migration/deriveSettings";

/**
 * @param requested the value of `--service`
 * @param isUnattended whether the user has passed `--yes`
 */
export async function promptForWebService(
  model: ComposeModel,
  requested: string | undefined,
  isUnattended: boolean,
): Promise<DerivedSite> {
  const defaultAddress = await readDefaultAddress(model.name);
  for (const [name, service] of Object.entries(model.services)) {
    if (isLabelled(service)) service.imagePorts = await readImagePorts(model, name);
  }
  const deriveFor = (service: string) => {
    const names = Object.keys(model.services);
    if (names.includes(service)) return deriveSiteSettings(model, service, defaultAddress);
    const option = requested === undefined ? "" : "--service: ";
    throw new UsageError(`${option}got ${service}, expected one of ${names.join(", ")}`);
  };
  if (requested !== undefined) return deriveFor(requested);

  const site = deriveSiteSettings(model, undefined, defaultAddress);
  const names = site.candidates?.join(", ");
  if (!names) return site;
  const mayAsk = !isUnattended || site.proxy === undefined;
  const answer = mayAsk && (await promptUser(`Which service do visitors open: ${names}? `));
  if (answer) return deriveFor(answer);
  if (site.proxy === undefined) return site;
  throw new UsageError(
    `cannot tell which service is your application behind ${site.proxy}: ${names}; ` +
      `name it with: ${PROGRAM} init --service NAME`,
  );
}

/** The TCP ports that the image of a service exposes. If the engine does not have the image, only a Dockerfile can tell. */
async function readImagePorts(model: ComposeModel, name: string): Promise<number[]> {
  const service = model.services[name];
  // `init` also works without an engine.
  const ports = await listImagePorts(imageOf(model, name, service)).catch(ignoreEngineError);
  return ports ?? (service.build ? listExposed(readDockerfileOf(service.build)) : []);
}
