import { explainUnmovedState } from "../state/localStack";
import { pathOfPage } from "../text/pathOfPage";
import type { Check } from "./host";

/**
 * Recognizes a site that exists although the stack's state is empty. The other checks take it for somebody else's site,
 * and advise removing it.
 *
 * @throws Error if the project still has the site's state in its local backend, so that no other advice is shown
 */
export const checkMissingState: Check = ({ config, topology }, { containers, recorded }) => {
  const { containerName } = topology.balancer;
  const balancer = containers.find(({ name }) => name === containerName);
  if (recorded.labId || balancer?.stack !== config.stack || balancer.own) return [];
  // A program with several sites can have a state that lacks only this one.
  const unmoved = !config.site && explainUnmovedState(process.cwd(), config.stack);
  if (unmoved) throw new Error(unmoved);
  return [
    `${containerName} exists, but the state of stack ${config.stack} does not record it. If it is this project's site, remove nothing: ` +
      `its state is in another folder or backend, or needs to be restored; read "The state" in ${pathOfPage("pulumi")}`,
  ];
};
