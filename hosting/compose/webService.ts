/** Finds the service that visitors open, and its port. */
import { isLoopback } from "../../lib/engine/address";
import { listBasesOf } from "./bases";
import { listServiceDependencies, type ComposeModel, type Port, type Service } from "./model";
import { findFinalStage, startsProxy } from "../frontProxy/dockerfile";

/** Builds a pattern for the last part of an image name, without the tag. */
const matchImageName = (names: string) => new RegExp(`(^|[/-])(${names})$`);

const DATA_STORE = matchImageName(
  "postgres(ql)?|pgvector|postgis|timescaledb|mysql(-server)?|mariadb|percona|mssql(-server)?|azure-sql-edge|" +
    "mongo(db)?|redis[\\w-]*|valkey|keydb|memcached|rabbitmq|(cp-)?kafka|(cp-)?zookeeper|nats|elasticsearch|" +
    "opensearch|clickhouse(-server)?|minio|etcd|influxdb|neo4j|cassandra|ollama|mosquitto|localstack",
);
const ADMIN_TOOL = matchImageName(
  "phpmyadmin|adminer|pgadmin4?|mongo-express|redis-commander|redisinsight|grafana(-oss)?|prometheus|loki|alloy|" +
    "jaeger|kibana|opensearch-dashboards|mailhog|mailpit|maildev|mailcatcher|portainer(-ce)?|certbot",
);
/** More data stores and tools. An existing site may use one as its web service, so only `init` rules them out. */
const NOT_PROPOSED = matchImageName(
  "chroma|qdrant|weaviate|milvus|meilisearch|typesense|couchdb|cockroach|surrealdb|dynamodb-local|solr|questdb|" +
    "jaegertracing/all-in-one|zipkin|pgweb|dozzle|kafka-ui|kafdrop|cloudbeaver|dbgate|smtp4dev|fluent(d|-bit)|" +
    "opentelemetry-collector(-contrib)?|cloudflared|logstash|whoami|swagger-ui|flower|bull-board|" +
    "redis-insight|phppgadmin|phpredisadmin|phpldapadmin|mongoku|inbucket|mailcrab|cadvisor|alertmanager|netdata",
);
const PROXIES = "nginx|nginx-unprivileged|traefik|caddy|haproxy|httpd|apache|envoy|openresty";
const PROXY = matchImageName(PROXIES);
/** Images of proxies that a new site keeps in front of the balancer. */
const FRONT_PROXY = matchImageName(
  `${PROXIES}|nginx-proxy(-manager)?|nginx-certbot|caddy-docker-proxy|angie`,
);
const PROXY_LABEL = /^(traefik\.|caddy$|VIRTUAL_HOST$)/;
export const API_NAME = /(^|[-_.])(api|backend|worker)([-_.\d]|$)/;
const WEB_NAME = /(^|[-_.])(web|frontend|front|client|ui|www|site|nginx|proxy)$/;

/** Ports of databases, directories, queues, mail servers, shells, debuggers and test reports. */
const NON_WEB_PORTS = new Set([
  21, 22, 25, 53, 1025, 1433, 1521, 1883, 2181, 3306, 5432, 5672, 5858, 6379, 7687, 389, 636, 3890,
  9042, 9092, 9200, 9229, 9300, 9323, 11211, 15672, 27017, 33060,
]);
const TLS_PORTS = [443, 8443];

/** The service that visitors open, or those among which the user has to choose. */
export type WebServiceChoice = { service: string } | { candidates: string[] };

/**
 * Chooses the web service from the ports, dependencies and images of the services.
 *
 * @param isNew enables further rules. Only a new site records the choice, so they could change it for existing sites.
 */
export function chooseWebService(
  model: Pick<ComposeModel, "services">,
  isNew = false,
): WebServiceChoice {
  const { services } = model;
  const names = isNew
    ? listCandidates(model)
    : Object.keys(services).filter((name) => !isPrebuiltTool(services[name]));
  const published = names.filter((name) => listWebPorts(services[name]).length > 0);
  const unpublished = names.filter((name) => !listTcp(services[name]).length);
  const possible =
    [published, unpublished, isNew ? names : []].find((group) => group.length > 0) ?? [];
  const builtOrProxy = possible.filter(
    (name) => services[name].build || PROXY.test(baseOf(services[name])),
  );
  const candidates = builtOrProxy.length > 0 ? builtOrProxy : possible;
  if (candidates.length === 1) return { service: candidates[0] };

  const needs = (name: string, other: string) =>
    listServiceDependencies(model, name).includes(other);
  const roots = candidates.filter((name) => !candidates.some((other) => needs(other, name)));
  const rules: ((name: string) => boolean)[] = [
    // A frontend needs its API, and a proxy the application behind it.
    (name) => candidates.some((other) => needs(name, other)),
    (name) => isNew && !API_NAME.test(name),
    (name) => listTcp(services[name]).some(({ published }) => /^(80|443)$/.test(published ?? "")),
    (name) => WEB_NAME.test(name),
  ];
  for (const rule of rules) {
    const chosen = roots.filter(rule);
    if (chosen.length === 1) return { service: chosen[0] };
  }
  return { candidates: roots.length > 0 ? roots : candidates };
}

/** The services that can be the web service of a new site. If there is no application, an admin tool qualifies. */
function listCandidates(model: Pick<ComposeModel, "services">): string[] {
  const { services } = model;
  // A helper, such as a worker, runs a different command in the application's image.
  const isHelper = (name: string) =>
    listServiceDependencies(model, name).some((needed) => {
      const { command, image, ...other } = services[needed];
      return image && image === services[name].image && !command && listWebPorts(other).length > 0;
    });
  const names = Object.keys(services).filter((name) => !isHelper(name));
  const applications = names.filter((name) => !isAuxiliary(name, services[name]));
  if (applications.length > 0) return applications;
  const without = (...kinds: RegExp[]) =>
    names.filter((name) => !kinds.some((kind) => kind.test(baseOf(services[name]))));
  const tools = without(DATA_STORE, NOT_PROPOSED);
  return tools.length > 0 ? tools : without(DATA_STORE);
}

/** The mapping with which `docker compose up` publishes the web port; undefined without a fixed host port. */
export function findPublished(service: Service): Port | undefined {
  const target = findWebPort(service);
  return listWebPorts(service).find(
    (port) => port.target === target && /^\d+$/.test(port.published ?? ""),
  );
}

/** The host ports that `docker compose up` publishes, but the balancer does not. */
export function listOtherPorts(service: Service): Port[] {
  const webPort = findPublished(service);
  return (service.ports ?? []).filter(
    (port) => port.published && (port !== webPort || isTls(port)),
  );
}

export const isTcp = ({ protocol }: Port) => protocol !== "udp";
/** Whether the application itself terminates TLS on a port. */
export const isTls = ({ target }: Port) => TLS_PORTS.includes(target);

/** The port on which a service listens for visitors; undefined if the compose file does not reveal it. */
export function findWebPort(service: Service): number | undefined {
  const exposed = (service.expose ?? []).map((port) => parseInt(String(port)));
  const variable = Number(service.environment?.PORT);
  const ports = [
    ...listWebPorts(service).map(({ target }) => target),
    ...exposed.filter((port) => !NON_WEB_PORTS.has(port)),
    ...(Number.isInteger(variable) && variable > 0 ? [variable] : []),
  ];
  // The balancer talks to the nodes without TLS.
  return ports.find((port) => !TLS_PORTS.includes(port)) ?? ports[0];
}

/** Whether a service configures a proxy through labels or variables, such as `traefik.http.routers.shop.rule`. */
export const isLabelled = ({ environment = {}, labels = {} }: Service) =>
  labels["traefik.enable"] !== "false" &&
  Object.keys({ ...environment, ...labels }).some((key) => PROXY_LABEL.test(key));

/** Whether a service runs a prebuilt image of a data store or an admin tool. */
const isPrebuiltTool = (service: Service, kinds = [DATA_STORE, ADMIN_TOOL]) =>
  !service.build && kinds.some((kind) => kind.test(baseOf(service)));

/** Whether a service other than a data store or a tool publishes a web port on a non-loopback address. */
export const isPublic = (service: Service) =>
  !isPrebuiltTool(service, [DATA_STORE, ADMIN_TOOL, NOT_PROPOSED]) &&
  listWebPorts(service).some(({ host_ip = "", published }) => published && !isLoopback(host_ip));

/** Whether a service is a data store or an admin tool. A tool that the project builds may show only in its name. */
export const isAuxiliary = (name: string, service: Service) =>
  DATA_STORE.test(baseOf(service)) ||
  [ADMIN_TOOL, NOT_PROPOSED].some((kind) => kind.test(baseOf(service)) || kind.test(name));

export const isFrontProxy = (service: Service) =>
  FRONT_PROXY.test(finalBaseOf(service)) || startsProxy(service);

/** The image of a service without its tag; for a build, its base image. Empty if a build has several base images. */
export function baseOf({ build, image = "" }: Service): string {
  const [base = "", ...others] = build ? listBasesOf(build) : [image];
  return others.length > 0 ? "" : withoutTag(base);
}

/** Like {@link baseOf}, but for a build with several base images, the one of its final stage. */
export function finalBaseOf(service: Service): string {
  return baseOf(service) || withoutTag(findFinalStage(service)?.image ?? "");
}

const withoutTag = (image: string) => image.replace(/@.*$/, "").replace(/:[^:/]*$/, "");

const listTcp = ({ ports = [] }: Service): Port[] => ports.filter(isTcp);

const listWebPorts = (service: Service) =>
  listTcp(service).filter(({ target }) => !NON_WEB_PORTS.has(target));

export const isDataStore = (service: Service): boolean => DATA_STORE.test(baseOf(service));
