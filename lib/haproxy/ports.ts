/** Ports inside the balancer's container. On `closed`, the configurator serves the maintenance page to HAProxy. */
export const PROXY_PORTS = { http: 80, https: 443, stats: 1936, admin: 9999, closed: 8503 };

/** The balancer's port for the relay; see hosting/compose/relay.ts. */
export const RELAY_PORT = 8080;

/** The port for another service's relay is this base plus the offset of the service's first node in the subnet. */
export const OTHER_RELAY_PORTS = 10_000;
