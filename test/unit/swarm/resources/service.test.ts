import { rollBackService, swarmService } from "../../../../swarm/resources/service";
import { RUN_LABEL } from "../../../../lib/engine/labels";
import type { Context } from "../../../../lib/provider/resourceType";

const mockService = { inspect: jest.fn(), update: jest.fn() };
jest.mock("../../../../lib/engine/connect", () => ({
  connectDocker: () => ({ getService: () => mockService }),
  ignoreNotFound: (error: Error) => Promise.reject(error),
}));

const mockReadServices = jest.fn();
jest.mock("../../../../swarm/tasks", () => ({
  ...jest.requireActual<object>("../../../../swarm/tasks"),
  readServices: () => mockReadServices() as unknown,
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

const specOf = (Image: string) => ({ TaskTemplate: { ContainerSpec: { Image } } });
const inputsOf = (image: string) => ({
  name: "x-s1",
  labels: [],
  login: { username: "me", password: "secret", serveraddress: "registry.test" },
  spec: specOf(image),
});

describe.each([
  { state: "running", ForceUpdate: 7 },
  { state: "starting", ForceUpdate: undefined },
])("after a crash, while the second new task is $state,", ({ state, ForceUpdate }) => {
  const TaskTemplate = { ...specOf("old").TaskTemplate, ForceUpdate };
  const Spec = { ...specOf("new"), Labels: { [RUN_LABEL]: "new" } };

  beforeEach(() => {
    const UpdateStatus = { State: "paused" };
    const info = { Spec, PreviousSpec: specOf("old"), UpdateStatus, Version: { Index: 7 } };
    mockService.inspect.mockResolvedValue(info);
    const tasks = [state, "running"].map((state) => ({ state, isWanted: true }));
    mockReadServices.mockResolvedValue([{ tasks }]);
  });

  test("the undo keeps the old task only if the balancers still track it", async () => {
    await rollBackService("id released");
    const replacement = {
      _query: { version: 7, registryAuthFrom: "previous-spec" },
      _body: { Labels: { [RUN_LABEL]: "unknown" }, TaskTemplate },
    };
    const rollback = { _query: { version: 7, rollback: "previous" }, _body: Spec };
    expect(mockService.update.mock.calls).toEqual([[ForceUpdate ? replacement : rollback]]);
  });

  test("a revert keeps the old task only if the balancers still track it", async () => {
    await swarmService.apply!(inputsOf("old"), { id: "id" } as Context, inputsOf("new"));
    expect(mockService.update.mock.calls).toMatchObject([[{ _body: { TaskTemplate } }]]);
  });

  test("a change that the preview shows without a replacement replaces no task", async () => {
    const info = (await mockService.inspect()) as object;
    mockService.inspect.mockResolvedValue({ ...info, Spec: specOf("new") });
    await swarmService.apply!(inputsOf("new"), { id: "id" } as Context, inputsOf("new"));
    const _body = { TaskTemplate: { ForceUpdate: undefined } };
    expect(mockService.update.mock.calls).toMatchObject([[{ _body }]]);
  });
});

test.each([
  ["released", { spec: "update" }],
  ["new", {}],
])("an unchanged release is repeated only after its undo: label %s", async (label, changes) => {
  mockService.inspect.mockResolvedValue({ Spec: toSpec(label), PreviousSpec: {} });
  const inputs = inputsOf("new");
  expect(await swarmService.diff!(inputs, inputs, "id", { run: "id new" })).toEqual(changes);
});
