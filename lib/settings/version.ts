/** How HAProxy finds out whether a node serves. */
export interface HealthCheck {
  /** Path of the GET request. */
  path: string;
  /** The status codes of a healthy node, such as `200` or `200-299`. */
  status: string;
  /** Host name in the request; `localhost` if absent. */
  host?: string;
  /** Value of `X-Forwarded-Proto` in the request; `http` if absent. */
  protocol?: "http" | "https";
  /** Time between two checks of a healthy node. A {@link Version} has none of the three times. */
  intervalMs?: number;
  /** Time between two checks of an unhealthy node. */
  retryMs?: number;
  /** Longest wait for the response. */
  timeoutMs?: number;
}

/** A version of the application: its image, and the settings that have to match the image. */
export interface Version {
  /** Id of the image; on a Swarm its name in the registry. */
  image: string;
  /** Whether the image uses the lab's base image, which has s6 and a Serf agent. Other images run unchanged. */
  hasAgent: boolean;
  /** Port on which the application listens. */
  port: number;
  health: HealthCheck;
  /** The versions of the services in `routes`; absent if there are none. */
  services?: Record<string, Version>;
  /** The images of the other services that run the application's code; absent in older versions. */
  workers?: ImagesByService;
}

/** The key of the service that visitors open, which has no name without a compose file. */
export const WEB_SERVICE = "";

/** Images by service name, or by {@link WEB_SERVICE}. */
export type ImagesByService = Record<string, string>;

export const imagesOf = ({ image, services = {}, workers }: Version): ImagesByService => ({
  [WEB_SERVICE]: image,
  ...workers,
  ...Object.fromEntries(Object.entries(services).map(([name, version]) => [name, version.image])),
});

/**
 * The services whose image differs between two versions. A service that only one version has does not count, because
 * it may have been added to `routes` in between.
 */
export const listChanged = (from: ImagesByService, to: ImagesByService): string[] =>
  Object.keys(to).filter((name) => from[name] !== undefined && from[name] !== to[name]);
