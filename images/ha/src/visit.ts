/** Requests pages through a proxy in front of the site; rollout/visitorPath.ts starts it. */
import { randomUUID } from "node:crypto";
import { request } from "node:http";
import { request as requestSecure } from "node:https";
import { VISIT_HEADER, type Visit, type VisitResult } from "../../../lib/haproxy/protocol/visit";

const TIMEOUT_MS = 5000;

export function visit({ host, isTls, path, port }: Visit): Promise<VisitResult> {
  const id = randomUUID();
  const options = {
    host: "127.0.0.1",
    port,
    // The query keeps a cache in the proxy from responding.
    path: `${path}?${VISIT_HEADER}=${id}`,
    headers: { host, [VISIT_HEADER]: id },
    // The request carries no secret, and the certificate is not what is checked.
    rejectUnauthorized: false,
    signal: AbortSignal.timeout(TIMEOUT_MS),
  };
  return new Promise((resolve) => {
    const sent = (isTls ? requestSecure : request)(options, (response) => {
      const { headers, statusCode: status = 0 } = response;
      resolve({ status, isViaBalancer: headers[VISIT_HEADER] === id });
      response.destroy();
    });
    sent.on("error", () => resolve({ status: 0, isViaBalancer: false })).end();
  });
}
