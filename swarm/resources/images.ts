/** Makes the engines of a Swarm pull the lab's images. */
import { isDeepStrictEqual } from "node:util";
import type Docker from "dockerode";
import { connectDocker } from "../../lib/engine/connect";
import { LAB_LABEL } from "../../lib/engine/labels";
import { poll } from "../../lib/engine/poll";
import { diffParts } from "../../lib/provider/diff";
import type { Context, ResourceType } from "../../lib/provider/resourceType";
import { readServices, type Task } from "../tasks";
import type { SwarmServiceInputs } from "./service";

const IMAGES = ["base", "ha", "webapp"] as const;
type ImageName = (typeof IMAGES)[number];

/** The images in the registry, and what is needed to pull them. */
export interface SwarmImagesInputs {
  base: string;
  ha: string;
  webapp: string;
  __login: SwarmServiceInputs["login"];
  __labId: string;
  /** Name prefix of the temporary services. */
  __prefix: string;
  __platform: string;
  /** Placement constraints: which engines may run nodes. */
  __constraints: string[];
}

export const swarmImages: ResourceType<SwarmImagesInputs> = {
  /** A new login alone changes nothing, because the engines have the images already. */
  diff: (last, news) => diffParts([...IMAGES, "__constraints"], last, news),
  bookkeeping: { inputs: IMAGES, action: "pull the new images on all engines" },

  async apply(news, context, last) {
    const hasNewPlacement = !isDeepStrictEqual(last?.__constraints, news.__constraints);
    const isMissing = (name: ImageName) =>
      last?.[name] !== news[name] || (name === "webapp" && hasNewPlacement);
    // An update that was killed can have left jobs behind.
    await removeJobs(news.__labId);
    try {
      const jobs = IMAGES.filter(isMissing).map((name) => runJob(name, news, context));
      const problems = (await Promise.all(jobs)).flat();
      if (problems.length === 0) return;
      const { serveraddress, username } = news.__login as Docker.AuthConfigObject;
      throw new Error(
        `registry: got ${JSON.stringify(serveraddress)}, expected a registry from which ${username} can pull on every ` +
          `engine. No service was changed. The log of Docker on the engine has the reason.\n  ${problems.join("\n  ")}`,
      );
    } finally {
      await removeJobs(news.__labId);
    }
  },

  delete: ({ __labId }) => removeJobs(__labId),
};

/** Swarm creates the tasks of a job immediately. If no engine meets the constraints, no task ever appears. */
const FIRST_TASK_WITHIN_MS = 10_000;

/**
 * Starts a task with the image on each engine, and waits until the engines have pulled the image or have refused the
 * task.
 *
 * @returns the refusals that prevent the update
 */
async function runJob(
  name: ImageName,
  inputs: SwarmImagesInputs,
  { signal, log }: Context,
): Promise<string[]> {
  const { id } = await connectDocker().createService(inputs.__login, buildJobSpec(name, inputs));
  const started = Date.now();
  let lastLine = "";
  const readPulls = async () => {
    const [{ tasks }] = await readServices([id]);
    const pulls = summarizePulls(tasks);
    const line = pulls.waiting.join(", ");
    if (line && line !== lastLine) {
      lastLine = line;
      log("info", `${name}: waiting for ${line}`, true);
    }
    const hasTasks = tasks.length > 0 || Date.now() - started > FIRST_TASK_WITHIN_MS;
    return { ...pulls, isFinished: hasTasks && line === "" };
  };
  const options = { everyMs: 200, withinMs: Infinity, signal };
  const { pulled, refused } = await poll(readPulls, ({ isFinished }) => isFinished, options);
  const lines = refused.map((reason) => `${name} on ${reason}`);
  // A balancer runs on every engine. Nodes and the log collector can move to an engine that has the image.
  if (name === "ha" || pulled.length === 0) return lines;
  for (const line of lines) log("warning", `an engine cannot pull the image ${line}`);
  return [];
}

function buildJobSpec(name: ImageName, inputs: SwarmImagesInputs) {
  const { __labId, __prefix, __platform, __constraints } = inputs;
  const [OS, Architecture] = __platform.split("/");
  return {
    Name: `${__prefix}-pull-${name}`,
    Labels: { [LAB_LABEL]: __labId },
    Mode: { GlobalJob: {} },
    TaskTemplate: {
      // The command does not matter: even a task that cannot run it has pulled the image.
      ContainerSpec: { Image: inputs[name], Command: ["true"] },
      RestartPolicy: { Condition: "none" },
      Placement: {
        Constraints: name === "webapp" ? __constraints : [],
        Platforms: [{ OS, Architecture }],
      },
    },
  };
}

/** States of a task before its engine has the image. */
const STATES_BEFORE_PULL = [
  "new",
  "allocated",
  "pending",
  "assigned",
  "accepted",
  "preparing",
  "rejected",
];

/** Says which engines have pulled the image of a job. Swarm replaces a task that an engine has refused. */
function summarizePulls(tasks: Task[]) {
  const pulled = tasks
    .filter(({ state }) => !STATES_BEFORE_PULL.includes(state))
    .map(({ engine }) => engine);
  const remaining = tasks
    .filter(({ engine }) => !pulled.includes(engine))
    // An engine with another platform gets neither this task nor the tasks of the site's services.
    .filter(({ state, error }) => state !== "pending" || error === "");
  const refusals = remaining.filter(({ state }) => state === "rejected");
  const refused = new Map(refusals.map(({ engine, error }) => [engine, `${engine}: ${error}`]));
  const waiting = remaining.map(({ engine }) => engine).filter((engine) => !refused.has(engine));
  return { pulled, waiting, refused: [...refused.values()] };
}

async function removeJobs(labId: string): Promise<void> {
  const docker = connectDocker();
  const services = await docker.listServices({ filters: { label: [`${LAB_LABEL}=${labId}`] } });
  const jobs = services.filter(({ Spec }) => Spec?.Mode && "GlobalJob" in Spec.Mode);
  await Promise.all(jobs.map(({ ID }) => docker.getService(ID).remove() as Promise<unknown>));
}
