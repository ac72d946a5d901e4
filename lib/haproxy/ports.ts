/** Ports inside the balancer's container. At `closed`, the configurator has the page of a closed site for HAProxy. */
export const PROXY_PORTS = { http: 80, https: 443, stats: 1936, admin: 9999, closed: 8503 };

/** Port of the balancer for the relay; see compose/relay.ts. */
export const RELAY_PORT = 8080;

/** The relay of another service has the port at this distance, plus the place of its first node in the subnet. */
export const OTHER_RELAY_PORTS = 10_000;
