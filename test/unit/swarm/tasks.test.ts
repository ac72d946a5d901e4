import { listDownEngines } from "../../../swarm/tasks";

const mockListNodes = jest.fn();
jest.mock("../../../lib/engine/connect", () => ({
  connectDocker: () => ({ listNodes: mockListNodes }),
}));

/** @param text the host name, the state and the availability */
function toMachine(text: string) {
  const [Hostname, State, Availability = "active"] = text.split(" ");
  return { Description: { Hostname }, Spec: { Availability }, Status: { State } };
}

test.each([
  [["m1 ready", "m2 down"], ["m2"]],
  [["m1 ready", "m2 down drain"], []],
  [["m2 down", "m2 ready"], []],
])("of the machines %j, these count as down: %j", async (machines, down) => {
  mockListNodes.mockResolvedValue(machines.map(toMachine));
  expect(await listDownEngines()).toEqual(down);
});
