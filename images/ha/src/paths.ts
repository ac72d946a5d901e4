/** The configurator's files in the container. */
export const paths = {
  /** HAProxy's configuration. */
  config: "/usr/local/etc/haproxy/haproxy.cfg",
  /** Users and password hashes. HAProxy reads this file as a second configuration file. */
  users: "/var/lib/configurator/users.cfg",
  /** Certificate and key for HTTPS. haproxy.cfg contains this path. */
  certificate: "/var/lib/configurator/tls.pem",
  /** The certificates for `domain` (HAProxy's crt-list). haproxy.cfg contains this path. */
  certificates: "/var/lib/configurator/certificates",
  /** The host names that have a certificate. haproxy.cfg contains this path. */
  certified: "/var/lib/configurator/certified",
  /** The balancer's volume, with the issued certificates and the ACME accounts. */
  acme: "/var/lib/acme",
  /** Folder with one YAML file for each node. Only the configurator writes there. */
  nodes: "/nodes",
  /** The declaration of the last `push`. lib/haproxy/client.ts also reads this file. */
  declaration: "/var/lib/configurator/declaration.json",
  /** The alerts that have been sent and are not resolved yet. */
  alerts: "/var/lib/configurator/alerts.json",
  /** Digest of the last `alertUrl` that has accepted a message. */
  webhook: "/var/lib/configurator/webhook",
  /** A map with the owner's key while the site is closed. The folder is a volume. haproxy.cfg contains this path. */
  closed: "/var/lib/closed/key",
  /** The page of `close PAGE`. */
  maintenancePage: "/var/lib/closed/maintenance.html",
  /** The page of `close --if-down PAGE`. Earlier releases stored the page of either command here. */
  outagePage: "/var/lib/closed/page.html",
  /** The fallback if the owner has no page. */
  plainPage: "/opt/configurator/page.html",
  /** HAProxy's copy of the page that is shown while no node serves. haproxy.cfg contains this path. */
  outage: "/var/lib/configurator/outage.html",
  /** Counters for the next worker. haproxy.cfg contains this path. */
  statsFile: "/var/lib/configurator/stats-file",
  /** On a Swarm: the declaration, which is a config of the service. */
  given: "/etc/lab/declaration.json",
  /** HAProxy's master CLI. */
  master: "/run/haproxy/master.sock",
  /** The configurator's own socket; see lib/haproxy/protocol/control.ts. */
  control: "/run/configurator/control.sock",
  /** Number of active and queued requests. Serf sends this file to the autoscaler. */
  load: "/run/configurator/load",
  /** On a Swarm: the servers of this balancer. Serf sends this file to the other balancers. */
  serving: "/run/configurator/serving",
} as const;
