/** Lets the user choose the web service of a compose file where the file does not tell. */
import type { ComposeModel } from "../../hosting/compose/model";
import { ask, PROGRAM, UsageError } from "../cli/command";
import { readDefaultAddress } from "../../hosting/migration/addresses";
import { describeSite, type Site } from "../../hosting/migration/deriveSettings";

/**
 * @param wanted the value of `--service`
 * @param isUnattended whether the user has passed `--yes`
 */
export async function chooseSite(
  model: ComposeModel,
  wanted: string | undefined,
  isUnattended: boolean,
): Promise<Site> {
  const defaultAddress = await readDefaultAddress(model.name);
  const describe = (service: string) => {
    const names = Object.keys(model.services);
    if (names.includes(service)) return describeSite(model, service, defaultAddress);
    const option = wanted === undefined ? "" : "--service: ";
    throw new UsageError(`${option}got ${service}, expected one of ${names.join(", ")}`);
  };
  if (wanted !== undefined) return describe(wanted);

  const site = describeSite(model, undefined, defaultAddress);
  const names = site.candidates?.join(", ");
  if (!names) return site;
  const mayAsk = !isUnattended || site.proxy === undefined;
  const answer = mayAsk && (await ask(`Which service do visitors open: ${names}? `));
  if (answer) return describe(answer);
  if (site.proxy === undefined) return site;
  throw new UsageError(
    `cannot tell which service is your application behind ${site.proxy}: ${names}; ` +
      `name it with: ${PROGRAM} init --service NAME`,
  );
}
