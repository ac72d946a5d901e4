import { basename } from "node:path";
import Sequencer from "@jest/test-sequencer";

/**
 * The files that take longest start first, so that no worker runs alone at the end. Those that need the machines of a
 * Swarm are far apart, because they have to wait for each other. So are those with many nodes, which need the CPU.
 */
const FIRST = [
  "wholeRelease",
  "lastNode",
  "docs",
  "swarm",
  "rollout",
  "ordinaryApps",
  "package",
  "backup",
  "nodeProject",
  "sharedState",
  "sharedPorts",
  "userApp",
  "userProgram",
  "scaling",
  "swarmFaults",
  "releaseFaults",
  "releaseLosses",
  "recipes",
  "reviewTruth",
  "realApps",
  "course",
  "largeSites",
  "commands",
  "server",
  "existingProxies",
  "exercises",
  "sequences",
  "largeLab",
  "unattended",
  "https",
  "swarmApp",
  "callers",
  "rolloutFaults",
  "releases",
  "remoteEngine",
  "sharedProxyRebuild",
  "chaos",
  "review",
  "machines",
];

export default class LongestFirst extends Sequencer {
  sort(tests) {
    const rank = ({ path }) => {
      const index = FIRST.indexOf(basename(path, ".test.ts"));
      return index < 0 ? FIRST.length : index;
    };
    return super.sort(tests).toSorted((a, b) => rank(a) - rank(b));
  }
}
