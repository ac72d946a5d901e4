/** Finds the service that visitors open, and its port. */
import { isLoopback } from "../../lib/engine/address";
import { listBasesOf } from "./bases";
import { listNeeded, type ComposeModel, type Port, type Service } from "./model";
import { startsProxy } from "../frontProxy/startsProxy";

/** Matches the last part of an image's name, without its tag. */
const named = (names: string) => new RegExp(`(^|[/-])(${names})$`);

const DATA = named(
  "postgres(ql)?|pgvector|postgis|timescaledb|mysql(-server)?|mariadb|percona|mssql(-server)?|azure-sql-edge|" +
    "mongo(db)?|redis[\\w-]*|valkey|keydb|memcached|rabbitmq|(cp-)?kafka|(cp-)?zookeeper|nats|elasticsearch|" +
    "opensearch|clickhouse(-server)?|minio|etcd|influxdb|neo4j|cassandra|ollama|mosquitto|localstack",
);
const ADMIN_TOOL = named(
  "phpmyadmin|adminer|pgadmin4?|mongo-express|redis-commander|redisinsight|grafana(-oss)?|prometheus|loki|alloy|" +
    "jaeger|kibana|opensearch-dashboards|mailhog|mailpit|maildev|mailcatcher|portainer(-ce)?|certbot",
);
/** More of both. A running site can have one of them as its web service, so only proposals leave them out. */
const NOT_PROPOSED = named(
  "chroma|qdrant|weaviate|milvus|meilisearch|typesense|couchdb|cockroach|surrealdb|dynamodb-local|solr|questdb|" +
    "jaegertracing/all-in-one|zipkin|pgweb|dozzle|kafka-ui|kafdrop|cloudbeaver|dbgate|smtp4dev|fluent(d|-bit)|" +
    "opentelemetry-collector(-contrib)?|cloudflared|logstash|whoami|swagger-ui|flower|bull-board|" +
    "redis-insight|phppgadmin|phpredisadmin|phpldapadmin|mongoku|inbucket|mailcrab|cadvisor|alertmanager|netdata",
);
const PROXIES = "nginx|nginx-unprivileged|traefik|caddy|haproxy|httpd|apache|envoy|openresty";
const PROXY = named(PROXIES);
/** Images with a proxy that a new site keeps in front. */
const FRONT = named(`${PROXIES}|nginx-proxy|nginx-certbot|angie`);
const FOR_PROXY = /^(traefik\.|caddy$|VIRTUAL_HOST$)/;
export const API_NAME = /(^|[-_.])(api|backend|worker)$/;
const WEB_NAME = /(^|[-_.])(web|frontend|front|client|ui|www|site|nginx|proxy)$/;

/** Ports of databases, directories, queues, mail servers, shells, debuggers and test reports. */
const NOT_WEB = new Set([
  21, 22, 25, 53, 1025, 1433, 1521, 1883, 2181, 3306, 5432, 5672, 5858, 6379, 7687, 389, 636, 3890,
  9042, 9092, 9200, 9229, 9300, 9323, 11211, 15672, 27017, 33060,
]);
const TLS = [443, 8443];

/** The service that visitors open, or those among which the user has to choose. */
export type Choice = { service: string } | { candidates: string[] };

/** Chooses the web service by what the services publish, need and are. Only a new site, which records it, has all rules. */
export function chooseWebService(model: Pick<ComposeModel, "services">, isNew = false): Choice {
  const { services } = model;
  const names = isNew
    ? listPossible(model)
    : Object.keys(services).filter((name) => !isFinished(services[name]));
  const published = names.filter((name) => webPorts(services[name]).length > 0);
  const closed = names.filter((name) => !listTcp(services[name]).length);
  const possible = [published, closed, isNew ? names : []].find((it) => it.length > 0) ?? [];
  const own = possible.filter((name) => services[name].build || PROXY.test(baseOf(services[name])));
  const candidates = own.length > 0 ? own : possible;
  if (candidates.length === 1) return { service: candidates[0] };

  const needs = (name: string, other: string) => listNeeded(model, name).includes(other);
  const top = candidates.filter((name) => !candidates.some((other) => needs(other, name)));
  const rules: ((name: string) => boolean)[] = [
    // A frontend needs its API, and a proxy the application behind it.
    (name) => candidates.some((other) => needs(name, other)),
    (name) => isNew && !API_NAME.test(name),
    (name) => listTcp(services[name]).some(({ published }) => /^(80|443)$/.test(published ?? "")),
    (name) => WEB_NAME.test(name),
  ];
  for (const rule of rules) {
    const chosen = top.filter(rule);
    if (chosen.length === 1) return { service: chosen[0] };
  }
  return { candidates: top.length > 0 ? top : candidates };
}

/** Without an application, visitors open an administrator's tool. */
function listPossible(model: Pick<ComposeModel, "services">): string[] {
  const { services } = model;
  // Such as a worker, which runs another command in the image of the application.
  const isHelper = (name: string) =>
    listNeeded(model, name).some((it) => {
      const { command, image, ...other } = services[it];
      return image && image === services[name].image && !command && webPorts(other).length > 0;
    });
  const names = Object.keys(services).filter((name) => !isHelper(name));
  const applications = names.filter((name) => !isAuxiliary(name, services[name]));
  if (applications.length > 0) return applications;
  const others = [[DATA, NOT_PROPOSED], [DATA]];
  return (
    others
      .map((kinds) =>
        names.filter((name) => !kinds.some((kind) => kind.test(baseOf(services[name])))),
      )
      .find((it) => it.length > 0) ?? []
  );
}

/** The host port with which `docker compose up` publishes the port of the visitors; undefined without a fixed one. */
export function findPublished(service: Service): Port | undefined {
  const target = findWebPort(service);
  return webPorts(service).find((it) => it.target === target && /^\d+$/.test(it.published ?? ""));
}

/** The ports of the host that `docker compose up` publishes too, but the balancer does not. */
export function listOtherPorts(service: Service): Port[] {
  const port = findPublished(service);
  return (service.ports ?? []).filter((it) => it.published && (it !== port || isTls(it)));
}

export const isTcp = ({ protocol }: Port) => protocol !== "udp";
/** Whether the application itself ends HTTPS at a port. */
export const isTls = ({ target }: Port) => TLS.includes(target);

/** The port on which a service answers visitors; undefined if the file does not say it. */
export function findWebPort(service: Service): number | undefined {
  const exposed = (service.expose ?? []).map((port) => parseInt(String(port)));
  const variable = Number(service.environment?.PORT);
  const found = [
    ...webPorts(service).map(({ target }) => target),
    ...exposed.filter((port) => !NOT_WEB.has(port)),
    ...(Number.isInteger(variable) && variable > 0 ? [variable] : []),
  ];
  // The balancer talks to the nodes without TLS.
  return found.find((port) => !TLS.includes(port)) ?? found[0];
}

/** Whether the service itself tells a proxy what leads there, for example with `traefik.http.routers.shop.rule`. */
export const isLabelled = ({ environment = {}, labels = {} }: Service) =>
  labels["traefik.enable"] !== "false" &&
  Object.keys({ ...environment, ...labels }).some((it) => FOR_PROXY.test(it));

/** Whether a service is a database or an administrator's tool that somebody else has built. */
const isFinished = (service: Service, kinds = [DATA, ADMIN_TOOL]) =>
  !service.build && kinds.some((kind) => kind.test(baseOf(service)));

/** Whether visitors can open a service at a port of the host, which is not only for the owner. */
export const isPublic = (service: Service) =>
  !isFinished(service, [DATA, ADMIN_TOOL, NOT_PROPOSED]) &&
  webPorts(service).some(({ host_ip = "", published }) => published && !isLoopback(host_ip));

/** Whether a service is a database or an administrator's tool. A tool that the project builds can have only its name. */
export const isAuxiliary = (name: string, service: Service) =>
  DATA.test(baseOf(service)) ||
  [ADMIN_TOOL, NOT_PROPOSED].some((kind) => kind.test(baseOf(service)) || kind.test(name));

export const isFront = (service: Service) => FRONT.test(baseOf(service)) || startsProxy(service);

/** The image of a service. If the project builds it, the only one on which it is based: several can contain anything. */
export function baseOf({ build, image = "" }: Service): string {
  const [base = "", ...others] = build ? listBasesOf(build) : [image];
  return others.length > 0 ? "" : base.replace(/@.*$/, "").replace(/:[^:/]*$/, "");
}

const listTcp = ({ ports = [] }: Service): Port[] => ports.filter(isTcp);

const webPorts = (service: Service) =>
  listTcp(service).filter(({ target }) => !NOT_WEB.has(target));
