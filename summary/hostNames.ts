/** Tells which host names of a public site an update drops. Pure functions. */
import type { ProxySettings } from "../lib/haproxy/proxySettings";
import type { LabConfig } from "../lib/settings/labConfig";
import { nameArgument } from "../lib/settings/siteArguments";
import { formatList } from "../lib/text/formatList";
import { noEffects, type Effects } from "./effects";

type Settings = Pick<ProxySettings, "acmeServer" | "domain" | "entrance" | "routes" | "tls">;

/** Includes the host names in `routes`. */
const listNames = ({ domain }: Settings) => (domain ? domain.split(" ") : []);

/**
 * Browsers remember the redirect to HTTPS, so a name without its certificate is down for returning visitors.
 *
 * @param last undefined before the first update
 */
export function listDroppedNameEffects(
  last: Settings | undefined,
  next: Settings,
  { domain, site, siteType }: Pick<LabConfig, "domain" | "site" | "siteType">,
): Effects {
  const effects = noEffects();
  const dropped = last ? listNames(last).filter((name) => !listNames(next).includes(name)) : [];
  if (!last || dropped.length === 0) return effects;

  // The balancer presents `tlsCertificate` for any name, but the shared proxy forwards only the site's names.
  const servesAnyName = next.tls && !next.acmeServer && !next.entrance;
  if (servesAnyName && !last.acmeServer && domain !== "") return effects;

  const urls = formatList(dropped.map((name) => `https://${name}`));
  const [stops, them] = dropped.length > 1 ? ["stop", "them"] : ["stops", "it"];
  const verb = servesAnyName ? "can stop" : stops;
  // Routes get their names back as soon as `domain` has any.
  const unrouted = dropped.filter((name) => !next.routes.some(({ host }) => host === name));
  const names = [...(domain ? [domain] : []), ...(unrouted.length > 0 ? unrouted : dropped)];
  const key = site ? `the argument ${nameArgument("domain", siteType)}` : "domain";
  effects.interruptions.push(
    `${urls} ${verb} working; to keep ${them}, set ${key} to ${names.join()}`,
  );
  return effects;
}
