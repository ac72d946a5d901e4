/** Debian's package of nginx links one file of `sites-available` into `sites-enabled`. The others there are inactive. */
import type { Service } from "../../compose/model";
import { finalBaseOf } from "../../compose/webService";
import { listInstructions } from "../dockerfile";
import type { ProxyFiles } from "../files";

const SITE = "/etc/nginx/sites-available/default";
const LINK = "/etc/nginx/sites-enabled/default";

/** Lets the reader find that file, unless the project removes or replaces the link. */
export function linkDefaultSite(service: Service, files: ProxyFiles): void {
  if (files.glob(SITE).length === 0 || files.glob(LINK).length > 0) return;
  const [main] = files.glob("/etc/nginx/nginx.conf");
  if (main && !files.read(main).text.includes("sites-enabled")) return;
  const isHidden = (service.volumes ?? []).some(({ target }) =>
    /^\/etc\/nginx(\/sites-enabled)?\/?$/.test(target),
  );
  if (!isHidden && hasLink(service)) files.link(LINK, SITE);
}

function hasLink(service: Service): boolean {
  const commands = listInstructions(service)
    .filter(({ name }) => name === "RUN")
    .flatMap(({ args }) => args.split(/&&|;|\n/));
  // The last command about the link decides.
  const last = commands.findLast(
    (command) =>
      /\b(ln|mv|rm|unlink)\s.*sites-enabled(\/(default|\*)?)?(\s|$)/.test(command) &&
      !isOtherLink(command),
  );
  if (last) return /\bln\s.*sites-available\/(default|\*)\s/.test(last);
  // The images of nginx itself have no such link.
  return !/(^|\/)nginx(-unprivileged)?$/.test(finalBaseOf(service));
}

/** Whether a command only links another site into the folder. */
const isOtherLink = (command: string) =>
  /\bln\s/.test(command) && !/sites-(available\/(default|\*)|enabled\/default)(\s|$)/.test(command);
