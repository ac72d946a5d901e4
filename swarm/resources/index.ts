/** The resource types of the `lab` provider that only a Swarm uses. */
import { swarmImages } from "./images";
import { swarmService } from "./service";
import { swarmServing } from "./serving";

export const SWARM_RESOURCES = {
  "lab:index:SwarmHaproxyConfig": swarmServing,
  "lab:index:SwarmImages": swarmImages,
  "lab:index:SwarmNodesReady": swarmServing,
  "lab:index:SwarmService": swarmService,
};
