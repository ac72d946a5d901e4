/** Requests that a temporary container of the balancer's image sends to a proxy, from inside the proxy's network namespace. */

export interface Visit {
  isTls: boolean;
  /** The `Host` header. The connection always goes to 127.0.0.1. */
  host: string;
  port: number;
  path: string;
}

export interface VisitResult {
  /** 0 if there was no response. */
  status: number;
  /** Whether the request has passed through the balancer. */
  isViaBalancer: boolean;
}

/** The balancer copies this header from a request to its response; see parts/proxiedVisitors.hbs. */
export const VISIT_HEADER = "x-path-check";
