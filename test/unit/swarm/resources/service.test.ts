import { rollBackService, swarmService } from "../../../../swarm/resources/service";
import { RUN_LABEL } from "../../../../lib/engine/labels";

const mockService = { inspect: jest.fn(), update: jest.fn() };
jest.mock("../../../../lib/engine/connect", () => ({
  connectDocker: () => ({ getService: () => mockService }),
  ignoreNotFound: (error: Error) => Promise.reject(error),
}));

beforeEach(() => mockService.update.mockClear());

const toSpec = (run?: string) => run && { Labels: { [RUN_LABEL]: run } };

test.each([
  ["a new version", "new", "released", true],
  ["the released version", "released", "older", false],
  ["its first version", "new", undefined, false],
])(
  "the undo of a service with %s asks Swarm for a rollback",
  async (_, current, previous, isRolledBack) => {
    const Spec = toSpec(current);
    mockService.inspect.mockResolvedValue({
      Spec,
      PreviousSpec: toSpec(previous),
      Version: { Index: 7 },
    });
    expect(await rollBackService("id released")).toBe(isRolledBack);
    const request = { _query: { version: 7, rollback: "previous" }, _body: Spec };
    expect(mockService.update.mock.calls).toEqual(isRolledBack ? [[request]] : []);
  },
);

test.each([
  ["released", { spec: "update" }],
  ["new", {}],
])("an unchanged release is repeated only after its undo: label %s", async (label, changes) => {
  mockService.inspect.mockResolvedValue({ Spec: toSpec(label), PreviousSpec: {} });
  const inputs = {
    name: "x-s1",
    labels: [],
    login: { username: "me", password: "secret", serveraddress: "registry.test" },
    spec: { TaskTemplate: { ContainerSpec: { Image: "new" } } },
  };
  expect(await swarmService.diff!(inputs, inputs, "id", { run: "id new" })).toEqual(changes);
});
