/** Finds ports on which a haproxy.cfg cannot serve visitors. What only HAProxy can evaluate counts as working. */
import { parseSections, type ConfigSection } from "./configLines";
import { PROXY_PORTS } from "./ports";
import type { ProxySettings } from "./proxySettings";
import { TEMPLATE } from "./templateLines";

/** A port in the balancer's container at which visitors arrive. */
export interface VisitorPort {
  port: number;
  /** Such as `HTTPS over IPv6`. */
  title: string;
  /** The file of the template that binds the port. */
  file: string;
}

const HTTPS_PART = "lib/haproxy/parts/https.hbs";
const IPV6_PART = "lib/haproxy/parts/ipv6.hbs";

export function listPortsToBind({ ipv6, tls }: Partial<ProxySettings> = {}): VisitorPort[] {
  const ports: VisitorPort[] = [{ port: PROXY_PORTS.http, title: "HTTP", file: TEMPLATE }];
  if (tls) ports.push({ port: PROXY_PORTS.https, title: "HTTPS", file: HTTPS_PART });
  // The shared proxy sends its IPv6 visitors to the ports above.
  if (ipv6 && !ipv6.entrance) {
    const { http, https } = ipv6.ports;
    ports.push({ port: http, title: "HTTP over IPv6", file: IPV6_PART });
    if (tls) ports.push({ port: https, title: "HTTPS over IPv6", file: HTTPS_PART });
  }
  return ports;
}

/** @returns a message if the port is not bound, or leads to no backend */
export function findPortProblem(
  text: string,
  { file, port, title }: VisitorPort,
): string | undefined {
  const sections = parseSections(text);
  const subject = `port ${port} of the balancer's container (${title})`;
  const frontends = sections.filter((section) => isListening(section, port));
  if (frontends.length === 0) {
    return (
      `${file}: no frontend listens for visitors on ${subject}; restore \`bind :${port}\` in an enabled frontend. ` +
      "The settings httpPort, httpsPort and publishAddress choose the ports and addresses on the host."
    );
  }
  if (frontends.some((frontend) => leadsSomewhere(frontend, sections))) return undefined;
  const [{ kind, name }] = frontends;
  return (
    `${TEMPLATE}: ${subject} leads to no backend; ` +
    `\`${kind} ${name}\` needs \`default_backend nodes\`, and \`backend nodes\` needs its \`server\` lines`
  );
}

/** The first argument of each line that begins with one of these keywords. */
const listArguments = ({ statements }: ConfigSection, ...keywords: string[]) =>
  statements.filter(([keyword]) => keywords.includes(keyword)).map(([, first = ""]) => first);

const has = (section: ConfigSection, ...keywords: string[]) =>
  listArguments(section, ...keywords).length > 0;

const isEnabled = (section: ConfigSection) =>
  !has(section, "disabled") || has(section, "enabled", ".if");

function isListening(section: ConfigSection, port: number): boolean {
  if (!["frontend", "listen"].includes(section.kind) || !isEnabled(section)) return false;
  const addresses = listArguments(section, "bind").flatMap((list) => list.split(","));
  return addresses.some((address) => mayAccept(address, port));
}

/** Docker forwards visitors over TCP, and not to the container's loopback address. */
const UNREACHABLE = /^quic\d@|(^|@)(127\.[\d.]+|localhost|\[?::1\]?):[\d-]+$/;

function mayAccept(address: string, port: number): boolean {
  if (/\$|fd@/.test(address)) return true;
  const [, first, last = first] = /:\+?(\d+)(?:-(\d+))?$/.exec(address) ?? [];
  return Number(first) <= port && port <= Number(last) && !UNREACHABLE.test(address);
}

/** The backend that the built-in rules use only while the site is closed. */
const CLOSED_SITE = "closed-site";

/** The backend of the web service, or a name that only HAProxy can evaluate. */
const mayBeWebService = (backend = "") => /^nodes$|[$%]/.test(backend);

function leadsSomewhere(frontend: ConfigSection, sections: ConfigSection[]): boolean {
  // Some built-in rules respond under a condition, so next to them only a rule for all requests is deliberate.
  const hasBuiltInRules = listArguments(frontend, "use_backend").includes(CLOSED_SITE);
  return withDefaults(frontend, sections).some((section) => {
    const backends = section.statements
      .filter(([keyword]) => keyword === "default_backend" || keyword === "use_backend")
      .filter((words) => !hasBuiltInRules || mayBeWebService(words[1]) || isUnconditional(words));
    return (
      backends.some(([, name = ""]) => mayServe(name, sections)) ||
      handlesAllRequests(section) ||
      (!hasBuiltInRules && handlesSomeRequests(section))
    );
  });
}

/** A section, and the `defaults` sections from which it can inherit. */
function withDefaults(section: ConfigSection, sections: ConfigSection[]): ConfigSection[] {
  const above = sections
    .slice(0, sections.indexOf(section))
    .filter(({ kind }) => kind === "defaults");
  const implicit = section.kind === "defaults" ? undefined : above.at(-1);
  const parent = section.from ? above.findLast(({ name }) => name === section.from) : implicit;
  return [section, ...(parent ? withDefaults(parent, sections) : [])];
}

function mayServe(backend: string, sections: ConfigSection[]): boolean {
  if (/[$%]/.test(backend)) return true;
  return (
    sections
      .filter(({ kind, name }) => ["backend", "listen"].includes(kind) && name === backend)
      .filter(isEnabled)
      // A custom backend without servers is the usual way to show an error page.
      .some((section) => backend !== "nodes" || handlesAllRequests(section))
  );
}

const RESPONSE =
  /^(redirect|(http-request|tcp-request \w+) (auth|deny|lua\.\S+|redirect|reject|return|silent-drop|tarpit|use-service))( |$)/;

const listResponses = ({ statements }: ConfigSection) =>
  statements.filter((words) => RESPONSE.test(words.join(" ")));

const isUnconditional = (words: string[]) =>
  !words.some((word) => word === "if" || word === "unless") ||
  / (if TRUE|if \{ always_true \}|unless FALSE)$/.test(words.join(" "));

const handlesAllRequests = (section: ConfigSection) =>
  has(section, "server", "server-template", "dispatch") ||
  listResponses(section).some(isUnconditional);

const handlesSomeRequests = (section: ConfigSection) =>
  listResponses(section).length > 0 ||
  (section.kind !== "defaults" &&
    has(section, "errorfile", "errorfiles", "errorloc", "http-error", "monitor-uri", "stats"));
