/**
 * The relay answers the application's other containers. In the networks of the compose file, it has the names of the web
 * service, and it sends all requests to the balancer. So these containers only reach nodes that serve.
 *
 * The balancer itself cannot join these networks: after a restart, Docker publishes the ports of a container through the
 * first of its networks in alphabetical order.
 */
import { LOGGING } from "../engine/containerPlan";
import { mapValues, type ComposeModel, type Port, type Service } from "./model";
import { aliasOfNodes, listNames, nodesOf, toExternal, type NodeModel } from "./nodeModel";
import { findWebPort, isLabelled } from "./webService";

/** What the relay has to know about the site. */
export interface RelayPlan {
  /** Port on which the web service answers. */
  port: number;
  /** Address of the balancer, its port for the relay, and the one for visitors if that leads to the same nodes. */
  balancer: { address: string; relay: number; http?: number };
  /** Address of the first node. */
  node: string;
  /** Its name. */
  name: string;
  /** The web service's other TCP ports. */
  others: number[];
  /** Whether a network of the web service has IPv6. */
  hasIpv6: boolean;
}

const CONFIG = { source: "haproxy.cfg", target: "/etc/relay.cfg" };

/**
 * The relay as Docker Compose runs it, without the content of its haproxy.cfg.
 *
 * @param web name of the service that the nodes run
 * @param published the ports of the host that lead to it
 */
export function describeRelay(model: ComposeModel, web: string, published: Port[]): NodeModel {
  const { labels = {}, networks = {} } = model.services[web];
  const names = listNames(model, web);
  const [network, ...others] = Object.keys(networks).map((key) => model.networks![key].name);
  return {
    name: nodesOf(model.name),
    service: {
      entrypoint: ["haproxy", "-f", CONFIG.target],
      // The user `nobody`. Docker Compose 2.40.1 copies a config only into a container whose user is a number.
      user: "65534",
      restart: "unless-stopped",
      cap_drop: ["ALL"],
      security_opt: ["no-new-privileges"],
      mem_limit: "256m",
      // HAProxy finishes its open requests.
      stop_signal: "SIGUSR1",
      logging: LOGGING,
      networks: mapValues(networks, (settings) => {
        return { aliases: [...names, ...(settings?.aliases ?? [])] };
      }),
      configs: [CONFIG],
      ...(published.length > 0 && { ports: published }),
      ...(isLabelled(model.services[web]) && {
        // Without these, Traefik could take another port, or the address in the site's network.
        expose: [String(findWebPort(model.services[web]) ?? 80)],
        labels: { ...(others.length === 0 && { "traefik.docker.network": network }), ...labels },
      }),
    },
    networks: mapValues(networks, (_, key) => toExternal(model.networks![key])),
  };
}

/** The web service's TCP ports in its compose file, such as one for metrics. */
export function listPorts({ expose = [], ports = [] }: Service): number[] {
  const exposed = expose.map(String).filter((port) => !port.endsWith("/udp"));
  const published = ports.filter(({ protocol }) => protocol !== "udp");
  return [...exposed.flatMap(readRange), ...published.map(({ target }) => target)];
}

/** @param text such as `9090`, `9090-9092` or `9090/tcp` */
function readRange(text: string): number[] {
  const [first, last = first] = text.split("/", 1)[0].split("-").map(Number);
  return Array.from({ length: last - first + 1 }, (_, i) => first + i);
}

/** @param exposed the TCP ports that the web service's image exposes */
export function renderRelay(plan: RelayPlan, exposed: number[]): string {
  const { port, balancer, name, node, others, hasIpv6 } = plan;
  const { address, http, relay } = balancer;
  const bind = (it: number) => `  bind :${it}\n${hasIpv6 ? `  bind :::${it} v6only\n` : ""}`;
  const tcp = [...new Set([...others, ...exposed])].filter((it) => it !== port);
  const binds = tcp.map(bind).join("");
  return `global
  log stdout format raw daemon
  fd-hard-limit 20000
  hard-stop-after 2s
  # As in the balancer.
  tune.bufsize 32768
  tune.http.maxhdr 1000

defaults
  mode tcp
  log global
  option tcplog
  option dontlog-normal
  timeout connect 1s
  # The callers and the application have their own limits.
  timeout client 1d
  timeout server 1d
  timeout tunnel 1d

resolvers docker
  nameserver dns 127.0.0.11:53
  accepted_payload_size 8192
  hold valid 1s

frontend web
${bind(port)}  # gRPC and other protocols without HTTP/1 go to the nodes directly, because the balancer does not know them.
  acl http2 req.payload(0,4) -m str "PRI "
  tcp-request inspect-delay 1d
  tcp-request content switch-mode http if HTTP !http2
  use_backend balancer if HTTP !http2
  default_backend nodes

backend balancer
  mode http
  option forwardfor if-none
  # Each request gets a new connection. While the balancer restarts, requests wait for up to 30 s.
  option http-server-close
  timeout connect 250ms
  retries 120
  retry-on conn-failure empty-response
  http-request disable-l7-retry unless METH_GET
  # The balancer of an earlier version has no port for the relay until its update ends. Later, the first server never
  # counts as down.
  server relay ${address}:${relay} check inter 1s rise 1 fall 1000000000
  server ${http ? `visitors ${address}:${http}` : `first ${node}:${port}`} backup

${binds && `frontend others\n${binds}  default_backend nodes\n\n`}# Docker's DNS knows the running nodes. They get a connection on the port that the caller has chosen.
backend nodes
  retries 3
  option redispatch 1
  server-template node 256 ${aliasOfNodes(name)} resolvers docker resolve-prefer ipv4 init-addr none
  # Until the first answer of the DNS. The nodes of earlier versions do not have this name.
  server first ${node} backup
`;
}
