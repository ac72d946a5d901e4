import { rollBackService } from "../../../../swarm/resources/service";
import { RUN_LABEL } from "../../../../lib/engine/labels";

const mockService = { inspect: jest.fn(), update: jest.fn() };
jest.mock("../../../../lib/engine/connect", () => ({
  connectDocker: () => ({ getService: () => mockService }),
  ignoreNotFound: (error: Error) => Promise.reject(error),
}));

const toSpec = (run?: string) => run && { Labels: { [RUN_LABEL]: run } };

test.each([
  ["a new version", "new", "released", true],
  ["the released version", "released", "older", false],
  ["its first version", "new", undefined, false],
])(
  "the undo of a service with %s asks Swarm for a rollback",
  async (_, current, previous, isUndone) => {
    const Spec = toSpec(current);
    mockService.update.mockClear();
    mockService.inspect.mockResolvedValue({
      Spec,
      PreviousSpec: toSpec(previous),
      Version: { Index: 7 },
    });
    expect(await rollBackService("id released")).toBe(isUndone);
    const request = { _query: { version: 7, rollback: "previous" }, _body: Spec };
    expect(mockService.update.mock.calls).toEqual(isUndone ? [[request]] : []);
  },
);
