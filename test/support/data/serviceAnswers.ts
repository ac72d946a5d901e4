/** Asks each part of the product how it treats the service `subject` of a small project. */
import { randomUUID } from "node:crypto";
import { Readable } from "node:stream";
import type Docker from "dockerode";
import { planServices } from "../../../hosting/checks/release";
import { COMPOSE_SERVICE_LABEL } from "../../../hosting/compose/containers";
import { listServiceEffects } from "../../../hosting/compose/effects";
import type { Service } from "../../../hosting/compose/model";
import { COMPOSE_LABEL, nodesProjectOf } from "../../../hosting/compose/nodeModel";
import { inspectReplicas } from "../../../hosting/compose/replicas";
import { listStopped } from "../../../hosting/compose/stopped";
import { listAfterJobs } from "../../../hosting/release/order";
import { withRoles, type DeployedProject } from "../../../hosting/release/record";
import { chooseSeverities } from "../../../hosting/release/verdict";
import { composeRelease } from "../../../hosting/resources/composeRelease";
import { beginServiceStep, isServicePending } from "../../../hosting/resources/serviceSteps";
import type { DeclaredLab } from "../../../lib/checks/host";
import { connectDocker } from "../../../lib/engine/connect";
import type { Context } from "../../../lib/provider/resourceType";
import { listStoppedByOwner } from "../../../tools/update/plan";

/** A "stopped" container has exited with 0 after `docker stop`, and one that is "shut down" after running for days. */
type ContainerState = "running" | "exited with 0" | "stopped" | "shut down" | "failed" | "removed";

export interface ServiceCase {
  subject: Service;
  /** Further keys of the web service. */
  web?: Service;
  /** What the earlier updates have recorded of the service. */
  recorded?: "running" | "ended";
  container: ContainerState;
}

const context = { name: "services" } as Context;

/** Gives the mocked engine one container of the service. */
function setContainer(project: string, state: ContainerState, Id = "old") {
  const Running = state === "running";
  const ExitCode = state === "failed" ? 1 : 0;
  const State = {
    Running,
    ExitCode,
    Status: Running ? "running" : "exited",
    StartedAt: "2020-01-01T00:00:00Z",
    FinishedAt: state === "shut down" ? "2020-01-09T00:00:00Z" : "2020-01-01T00:05:00Z",
  };
  const container: Partial<Docker.ContainerInfo> = {
    Id,
    ImageID: "2",
    Labels: { [COMPOSE_LABEL]: project, [COMPOSE_SERVICE_LABEL]: "subject" },
    State: State.Status,
    Status: Running ? "Up 2 days" : `Exited (${ExitCode})`,
  };
  const containers = state === "removed" ? [] : [container as Docker.ContainerInfo];
  jest.mocked(connectDocker).mockReturnValue({
    listContainers: () => Promise.resolve(containers),
    getContainer: () => ({
      inspect: () => Promise.resolve({ Id, Name: `/${Id}`, Image: "2", RestartCount: 0, State }),
    }),
    getImage: () => ({ inspect: () => Promise.resolve({}) }),
    getEvents: () => Promise.resolve(Readable.from(state === "stopped" ? ["{}\n"] : [])),
  } as unknown as Docker);
  return containers;
}

/** The test has to mock `connectDocker`. @returns the answers that are yes */
export async function listAnswers({ container, subject, recorded, web }: ServiceCase) {
  const name = randomUUID();
  const services = { web: { image: "shop", ...web }, worker: { image: "shop" }, subject };
  const toImages = (id: string): Record<string, string> =>
    recorded === "running" ? { subject: id } : {};
  const ended = recorded === "ended" ? ["subject"] : [];
  const running = Object.keys(toImages("2"));
  const next = withRoles({ model: { name, services }, nodeServices: ["web"] }, { ended, running });
  const released = { ...next, images: { web: "2", ...toImages("2") } };
  const change = { next, previous: released };
  const { roles } = next;

  const containers = setContainer(name, container);
  const site = { project: name, folder: "", web: "web", services, ended };
  const stopped = listStopped(site, containers);
  const part = { services, images: {}, __folder: "" };
  const { interruptions } = listServiceEffects({
    last: part,
    next: { ...part, outdated: ["subject"] },
    onNodes: { last: ["web"], next: ["web"] },
    removed: [],
    roles,
  });
  const rollback = await planServices(
    { config: { rollback: { image: "1", workers: toImages("1") } } } as DeclaredLab,
    { model: next.model, released } as unknown as DeployedProject,
    containers,
    { outdated: [], stopped },
  );

  const { replicas: before } = await beginServiceStep(name, context, roles);
  const isRecorded = async (state: ContainerState) => {
    setContainer(name, state, "new");
    const inputs = { __change: change, __folder: "", __parts: [], __checkedAt: 0 };
    const outputs = await composeRelease.apply!(inputs, context, undefined);
    return "subject" in outputs!.workerImages;
  };
  const recordsFailed = await isRecorded("failed");
  const [failed] = await inspectReplicas(name);
  if (subject.restart) failed.RestartCount = 1;
  const { crash } = chooseSeverities(failed, roles.subject, before, ["old"]);
  const recordsRunning = await isRecorded("running");

  const answers = {
    "preview: interruption": interruptions.length > 0,
    "up: workers wait": listAfterJobs(part, roles, ["worker"]).includes("worker"),
    "up: nodes may wait": await isServicePending(nodesProjectOf(name)),
    "up: recorded if running": recordsRunning,
    "up: recorded if failed": recordsFailed,
    "check: error if failed": crash === "error",
    "rollback: restored": "subject" in rollback.restored!,
    "rollback: started": rollback.stopped!.includes("subject"),
    "status: stopped": stopped.includes("subject"),
    "update: skipped": listStoppedByOwner(site, containers).includes("subject"),
  };
  return Object.entries(answers).flatMap(([answer, isYes]) => (isYes ? answer : []));
}
