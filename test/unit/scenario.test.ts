import { scenario } from "../support/jest/scenario";

/** Declares a scenario with these steps. @returns the function of its only test */
function declare(steps: Record<string, () => unknown>): () => Promise<void> {
  const declareTest = jest.spyOn(globalThis, "test").mockImplementation();
  scenario("title", (test) => {
    for (const [name, run] of Object.entries(steps)) test.step(name, run);
  });
  const [[, run]] = declareTest.mock.calls;
  declareTest.mockRestore();
  return run as () => Promise<void>;
}

test("a scenario ends at the first step that fails, with its name and the whole reason", async () => {
  const deploy = jest.fn();
  const clean = jest.fn();
  const scale = () => Promise.reject(new Error("up failed:\nthe port is taken"));
  await expect(declare({ deploy, scale, clean })()).rejects.toThrow(
    /step "scale": .*up failed:\nthe port is taken/,
  );
  expect(deploy).toHaveBeenCalledTimes(1);
  expect(clean).not.toHaveBeenCalled();
});
