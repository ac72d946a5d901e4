/**
 * Finds health checks that the application rejects. A node can pass such a check, so nothing else reveals them, while
 * the application logs each as an error or runs out of its rate limit.
 */
import { pathOf, type ClusterView } from "../haproxy/protocol/control";
import { suffixOf } from "../settings/nodeName";
import { formatSet } from "../settings/hints";
import { pathOfPage } from "../text/pathOfPage";

/** The likely cause of each HTTP status, and the setting that helps. */
const REJECTIONS = [
  {
    status: "400",
    key: "healthHost",
    placeholder: "NAME",
    advice:
      "The application probably rejects the check's host name, and may report each check as an error. " +
      "Set healthHost to the site's host name. If the page always returns 400, set healthPath instead.",
  },
  {
    status: "429",
    key: "healthPath",
    placeholder: "PATH",
    advice:
      "The application's rate limit counts the checks, and probably all visitors too, under the balancer's address. " +
      `Make the application trust the proxy: see "Behind the balancer" in ${pathOfPage("your-app")}. ` +
      "Then set healthPath to a page that is exempt from the limit, or increase healthInterval.",
  },
];

/** One problem for each service and status. */
export function listRejectedChecks(cluster: ClusterView, stack: string) {
  return REJECTIONS.flatMap(({ status, key, placeholder, advice }) => {
    const rejecting = (cluster.servers ?? [])
      .filter(({ checkStatus }) => checkStatus === status)
      .map(({ name }) => name);
    return [...new Set(rejecting.map(suffixOf))].map((suffix) => {
      const names = rejecting.filter((name) => suffixOf(name) === suffix);
      const request = `GET ${pathOf(cluster, names[0])}`;
      return {
        text: `The health check ${request} returns ${status} on ${names.join(", ")}. ${advice}`,
        command: formatSet(key + suffix, placeholder, { stack, deploys: true }),
      };
    });
  });
}
