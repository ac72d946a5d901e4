/** Makes the engines of a Swarm pull the lab's images. */
import { isDeepStrictEqual } from "node:util";
import type * as pulumi from "@pulumi/pulumi";
import type Docker from "dockerode";
import { connectDocker } from "../../lib/engine/connect";
import { poll } from "../../lib/engine/poll";
import { readServices, type Task } from "../../lib/engine/tasks";
import { LAB_LABEL } from "../../lib/engine/labels";
import type { Context, ResourceType } from "../../plugins/resourceType";
import { diffParts } from "../../plugins/diff";
import type { SwarmServiceInputs } from "./service";

const IMAGES = ["base", "ha", "webapp"] as const;
type ImageName = (typeof IMAGES)[number];

/** The images in the registry, and what their download needs. */
export interface SwarmImagesInputs {
  base: pulumi.Input<string>;
  ha: pulumi.Input<string>;
  webapp: pulumi.Input<string>;
  __login: SwarmServiceInputs["login"];
  __labId: pulumi.Output<string>;
  /** Start of the names of temporary services. */
  __prefix: string;
  __platform: string;
  /** Constraints on the engines that may have nodes. */
  __constraints: string[];
}

export type SwarmImagesProperties = pulumi.Unwrap<SwarmImagesInputs>;

export const swarmImages: ResourceType<SwarmImagesProperties> = {
  /** A new login alone changes nothing, because the engines have the images already. */
  diff: (last, news) => diffParts([...IMAGES, "__constraints"], last, news),

  async apply(news, context, last) {
    const isElsewhere = !isDeepStrictEqual(last?.__constraints, news.__constraints);
    const isMissing = (name: ImageName) =>
      last?.[name] !== news[name] || (name === "webapp" && isElsewhere);
    // An update that was killed can have left some.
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

/** Swarm creates the tasks of a job at once. If no engine fulfils the constraints, there are none. */
const FIRST_TASK_WITHIN_MS = 10_000;

/**
 * Starts a task with the image on each engine, and waits until the engines have pulled the image or have refused the
 * task.
 *
 * @returns the refusals that prevent the update
 */
async function runJob(
  name: ImageName,
  inputs: SwarmImagesProperties,
  { signal, log }: Context,
): Promise<string[]> {
  const { id } = await connectDocker().createService(inputs.__login, describeJob(name, inputs));
  const started = Date.now();
  let said = "";
  const look = async () => {
    const [{ tasks }] = await readServices([id]);
    const pulls = judgePulls(tasks);
    const line = pulls.waiting.join(", ");
    if (line && line !== said) log("info", `${name}: waiting for ${(said = line)}`, true);
    const hasTasks = tasks.length > 0 || Date.now() - started > FIRST_TASK_WITHIN_MS;
    return { ...pulls, hasEnded: hasTasks && line === "" };
  };
  const options = { everyMs: 200, withinMs: Infinity, signal };
  const { pulled, refused } = await poll(look, ({ hasEnded }) => hasEnded, options);
  const lines = refused.map((why) => `${name} on ${why}`);
  // A balancer runs on every engine. Nodes and the log collector can move to an engine that has the image.
  if (name === "ha" || pulled.length === 0) return lines;
  for (const line of lines) log("warning", `an engine cannot pull the image ${line}`);
  return [];
}

function describeJob(name: ImageName, inputs: SwarmImagesProperties) {
  const { __labId, __prefix, __platform, __constraints } = inputs;
  const [OS, Architecture] = __platform.split("/");
  return {
    Name: `${__prefix}-pull-${name}`,
    Labels: { [LAB_LABEL]: __labId },
    Mode: { GlobalJob: {} },
    TaskTemplate: {
      // The command does not matter. A task that cannot start it has pulled the image too.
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
const BEFORE = ["new", "allocated", "pending", "assigned", "accepted", "preparing", "rejected"];

/** Says which engines have pulled the image of a job. Swarm replaces a task that an engine has refused. */
function judgePulls(tasks: Task[]) {
  const pulled = tasks.filter(({ state }) => !BEFORE.includes(state)).map(({ engine }) => engine);
  const others = tasks
    .filter(({ engine }) => !pulled.includes(engine))
    // An engine with another platform gets neither this task nor those of the services.
    .filter(({ state, error }) => state !== "pending" || error === "");
  const refusals = others.filter(({ state }) => state === "rejected");
  const refused = new Map(refusals.map(({ engine, error }) => [engine, `${engine}: ${error}`]));
  const waiting = others.map(({ engine }) => engine).filter((engine) => !refused.has(engine));
  return { pulled, waiting, refused: [...refused.values()] };
}

async function removeJobs(labId: string): Promise<void> {
  const docker = connectDocker();
  const services = await docker.listServices({ filters: { label: [`${LAB_LABEL}=${labId}`] } });
  const jobs = services.filter(({ Spec }) => Spec?.Mode && "GlobalJob" in Spec.Mode);
  await Promise.all(jobs.map(({ ID }) => docker.getService(ID).remove() as Promise<unknown>));
}
