import { basename } from "node:path";
import Sequencer from "@jest/test-sequencer";

/**
 * The files that take longest start first, so that no worker runs alone at the end. Those that need the machines of a
 * Swarm are far apart, because they have to wait for each other. So are those with many nodes, which need the CPU.
 */
const FIRST = [
  "lastNode",
  "verdict",
  "docs",
  "swarm",
  "rollout",
  "ordinaryApps",
  "package",
  "sharedPorts",
  "swarmFaults",
  "releaseFaults",
  "releaseLosses",
  "unfinishedReleases",
  "wholeRelease",
  "recipes",
  "courseCommands",
  "editedProgram",
  "changeTheLab",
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
  "backup",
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

/** This file starts so many containers that other tests would lack CPU time. */
const LAST = "scaling";

export default class LongestFirst extends Sequencer {
  sort(tests) {
    const rank = ({ path }) => {
      const name = basename(path, ".test.ts");
      if (name === LAST) return FIRST.length + 1;
      const index = FIRST.indexOf(name);
      return index < 0 ? FIRST.length : index;
    };
    return super.sort(tests).toSorted((a, b) => rank(a) - rank(b));
  }
}
