import { basename } from "node:path";
import Sequencer from "@jest/test-sequencer";

/** The files that take longest start first, so that no worker runs alone at the end. */
const FIRST = [
  "wholeRelease",
  "lastNode",
  "verdict",
  "docs",
  "swarm",
  "rollout",
  "ordinaryApps",
  "package",
  "sharedPorts",
  "course",
  "machines",
  "largeSites",
  "releaseFaults",
  "unfinishedReleases",
  "recipes",
  "courseCommands",
  "ordinaryEdits",
  "editedProgram",
  "changeTheLab",
  "reviewTruth",
  "realApps",
  "commands",
  "server",
  "existingProxies",
  "exercises",
  "sequences",
  "unattended",
  "backup",
  "https",
  "callers",
  "rolloutFaults",
  "releases",
  "remoteEngine",
  "sharedProxyRebuild",
  "chaos",
  "review",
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
