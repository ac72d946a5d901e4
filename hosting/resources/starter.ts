import { dockerStarter, type NodeStarter } from "../../rollout/resources/starter";
import { startNode, type ComposeNodeInputs } from "./composeNode";
import { isServicePending } from "./serviceSteps";
import { WorkerUpdate } from "./workerUpdate";

const isComposeNode = (inputs: object): inputs is ComposeNodeInputs => "service" in inputs;

/** Starts the nodes of a compose file with Docker Compose, and all other nodes as the lab does. */
export const composeStarter: NodeStarter = {
  imageOf: (inputs) =>
    isComposeNode(inputs) ? inputs.service.image : dockerStarter.imageOf(inputs),

  start: (inputs, context) =>
    isComposeNode(inputs) ? startNode(inputs, context) : dockerStarter.start(inputs, context),

  isServicePending: async (inputs) => isComposeNode(inputs) && isServicePending(inputs.__project),

  async startWaitingWorkers(inputs, signal) {
    if (isComposeNode(inputs)) await WorkerUpdate.startWaiting(inputs.__project, signal);
  },
};
