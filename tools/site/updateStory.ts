/** The words in which `status` and the dashboard tell an update. Pure functions. */
import type { CanaryCounts, Count, UpdateStep } from "../../lib/haproxy/protocol/update";
import { BALANCER_NAME } from "../../lib/plan/topology";
import type { LabNode } from "../../lib/status/nodes";
import { receivesRequests } from "../../lib/status/nodeState";
import type { SiteUpdate } from "../../lib/status/update";
import { formatList } from "../../lib/text/formatList";
import type { ShownStep, UpdateStory } from "../live/pageData";
import type { LabModel } from "./siteModel";

/** The configurator begins the canary check in the middle of the step `starting`. */
type Step = UpdateStep | "canary";

interface StepText {
  label: string;
  /** Completes "An update is running: …". */
  doing: string;
  explanation: string;
}

const STEPS: Record<Step, StepText> = {
  preparing: {
    label: "Prepare",
    doing: "preparing",
    explanation:
      "Pulumi builds the images, runs any jobs, and creates the nodes that you have added.",
  },
  removing: {
    label: "Remove nodes",
    doing: "removing nodes",
    explanation:
      "The surplus nodes get no new requests. Each is removed once its open requests have finished.",
  },
  stopping: {
    label: "Stop the old version",
    doing: "stopping the old version",
    explanation:
      "The old nodes finish their open requests and stop. If no other node serves, new requests wait in the balancer.",
  },
  starting: {
    label: "Start spare nodes",
    doing: "starting the spare nodes",
    explanation:
      "Spare nodes start with the new version, while the old nodes serve. They get requests only after passing the health check.",
  },
  canary: {
    label: "Canary check",
    doing: "canary check",
    explanation:
      "The new version gets a part of the requests. If clearly more of them fail than with the old version, it is rejected.",
  },
  replacing: {
    label: "Replace the nodes",
    doing: "replacing the nodes",
    explanation:
      "Each old node finishes its open requests, and gets a container with the new version. The spare nodes serve meanwhile.",
  },
  cleaning: {
    label: "Remove spare nodes",
    doing: "removing the spare nodes",
    explanation:
      "All nodes serve the new version, so the spare nodes finish their open requests and are removed.",
  },
  switching: {
    label: "Take over",
    doing: "taking over from Docker Compose",
    explanation: "The nodes take over from the containers that Docker Compose has started.",
  },
  balancer: {
    label: "Change the balancer",
    doing: "checking a change of the balancer",
    explanation: "A spare balancer tries the change, while the current one serves.",
  },
  finishing: {
    label: "Check the site",
    doing: "checking the site",
    explanation:
      "The balancer gets the final haproxy.cfg, and every node has to pass its health check.",
  },
  restoring: {
    label: "Recover",
    doing: "recovering",
    explanation: "The nodes that served before this step get their requests back.",
  },
};

/** How the steps differ in an update that has no spare nodes. */
const WITHOUT_SPARES: Partial<Record<Step, Partial<StepText>>> = {
  starting: {
    label: "Start the new version",
    doing: "starting the new version",
    explanation:
      "The new version starts, and gets the waiting requests once it is healthy. The old containers are kept in case it fails.",
  },
  canary: {
    explanation:
      "The new version serves, and its responses are compared with those of the old version.",
  },
  replacing: {
    explanation: "The remaining old containers give way to containers with the new version.",
  },
};

const REPLACING_BALANCER: Partial<StepText> = {
  doing: "replacing the balancer",
  explanation:
    "Pulumi replaces the balancer's container, which interrupts the site for a few seconds.",
};

/** The steps that a rollout is sure to reach. */
const ROLLOUTS: Record<"start-first" | "stop-first", Step[]> = {
  "start-first": ["starting", "canary", "replacing", "cleaning"],
  "stop-first": ["stopping", "starting", "canary", "replacing"],
};

function findText(step: Step, { rollout, work }: SiteUpdate): StepText {
  const variant = rollout?.order === "start-first" ? undefined : WITHOUT_SPARES[step];
  const isReplacingBalancer = step === "balancer" && work?.[BALANCER_NAME];
  return { ...STEPS[step], ...(isReplacingBalancer ? REPLACING_BALANCER : variant) };
}

const refine = (step: UpdateStep, { canary }: SiteUpdate): Step =>
  step === "starting" && canary ? "canary" : step;

function listSteps(update: SiteUpdate): ShownStep[] {
  const { canary, failure, rollout, state, step, steps = [] } = update;
  if (!step) return [];
  const current = refine(failure?.step ?? step, update);
  const expected = [...steps, ...(rollout?.order ? ROLLOUTS[rollout.order] : []), "finishing"];
  // Another service's rollout can have had other steps, and a recovery is no step towards the goal.
  const isOfOtherOrder = (name: Step) =>
    rollout?.order === "start-first"
      ? name === "stopping"
      : name === "cleaning" && current !== name;
  const planned = (Object.keys(STEPS) as Step[]).filter(
    (name) => expected.includes(name) && name !== "restoring" && !isOfOtherOrder(name),
  );
  const position = state === "done" ? planned.length : planned.indexOf(current);
  const findStatus = (name: Step, index: number): ShownStep["status"] => {
    if (index > position) return "pending";
    if (index === position) return failure ? "failed" : "current";
    return name === "canary" && !canary ? "skipped" : "done";
  };
  return [
    ...planned.map((name, i) => ({
      label: findText(name, update).label,
      status: findStatus(name, i),
    })),
    { label: "Done", status: state === "done" ? "done" : "pending" },
  ];
}

function formatRate({ failed, requests }: Count): string {
  if (requests === 0) return "no requests";
  return `${((100 * failed) / requests).toFixed(1)} % errors (${failed} of ${requests})`;
}

/** The error rates of the new and the old version. */
export const listRates = ({ current, isBefore, next }: CanaryCounts) => [
  { label: "New version", rate: formatRate(next) },
  { label: isBefore ? "Old version, last minute" : "Old version", rate: formatRate(current) },
];

/** One sentence on the step that runs, or on how the update has ended. */
export function formatUpdateTitle(update: SiteUpdate): string {
  const { endedAt, failure, restart, rollout, startedAt, state, step } = update;
  if (!step) return "An update is running. Its step is unknown.";
  const service = rollout?.service ? ` of ${rollout.service.slice(1)}` : "";
  const noun = restart ? "restart" : "update";
  if (failure) {
    const where = `in the step "${findText(refine(failure.step, update), update).label}"`;
    const title = {
      rejected: `The ${restart ? noun : "release"}${service} was rejected ${where}.`,
      failed: `The ${noun} failed ${where}.`,
      interrupted: `The ${noun} was interrupted ${where}.`,
    }[failure.kind];
    return state === "running" ? `${title} It is recovering.` : title;
  }
  if (state === "done")
    return `The ${noun} succeeded after ${Math.round((endedAt! - startedAt!) / 1000)} s.`;
  const isOfService = Object.values(ROLLOUTS).some((steps) => steps.includes(step));
  return `${restart ? "A restart" : "An update"}${isOfService ? service : ""} is running: ${findText(refine(step, update), update).doing}.`;
}

/** Such as `Serving now: s1 and s2 (previous version, image 0123456789ab).` */
function formatServing(nodes: LabNode[]): string {
  const groups = Map.groupBy(nodes.filter(receivesRequests), ({ age, commit, version }) => {
    const which = age && (age === "old" ? "previous version, " : "new version, ");
    return `${which ?? ""}${commit ? `commit ${commit}` : `image ${version}`}`;
  });
  const parts = [...groups].map(
    ([version, members]) => `${formatList(members.map(({ name }) => name))} (${version})`,
  );
  return parts.length > 0 ? `Serving now: ${parts.join("; ")}.` : "No node serves.";
}

export function tellUpdate(model: LabModel): UpdateStory | undefined {
  const { balancers, nodes, problems, suspended, update } = model;
  if (!update) return undefined;
  const { canary, endedAt, failure, state, step } = update;
  const story: UpdateStory = {
    state,
    title: formatUpdateTitle(update),
    at: endedAt,
    steps: listSteps(update),
    rates: canary ? listRates(canary) : [],
    notes: [],
  };
  if (state === "running" && step && (!failure || step === "restoring")) {
    story.explanation = findText(refine(step, update), update).explanation;
  }
  if (suspended) story.notes.push(`Not running at the moment: ${formatList(suspended)}.`);
  if (!failure) return story;

  if (failure.kind !== "interrupted") {
    story.reason = failure.reason ?? "The output of the update has the cause.";
  }
  if (balancers.some((balancer) => balancer.state === "serving"))
    story.notes.push(formatServing(nodes));
  // No single command is safe: `start` would deploy the current files, also after a rollback. A lock is a problem itself.
  if (state === "interrupted" && problems.length === 0) {
    story.notes.push("To finish it, run the same command again.");
  }
  return story;
}
