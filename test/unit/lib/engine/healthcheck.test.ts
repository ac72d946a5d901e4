import type Docker from "dockerode";
import { readHealthcheck } from "../../../../lib/engine/healthcheck";

const read = (Config: object) => readHealthcheck({ Config } as Docker.ContainerInspectInfo);

test.each<[object, string[] | undefined]>([
  [{}, undefined],
  [{ Healthcheck: { Test: ["NONE"] } }, undefined],
  [{ Healthcheck: { Test: ["CMD", "curl", "a b"] } }, ["curl", "a b"]],
  [{ Healthcheck: { Test: ["CMD-SHELL", "a || b"] } }, ["/bin/sh", "-c", "a || b"]],
  [{ Healthcheck: { Test: ["CMD-SHELL", "a"] }, Shell: ["bash", "-c"] }, ["bash", "-c", "a"]],
])("a container with %j runs %j", (config, command) => {
  expect(read(config)?.command).toEqual(command);
});

test("the times are Docker's, in nanoseconds", () => {
  const Test = ["CMD", "true"];
  expect(read({ Healthcheck: { Test } })).toMatchObject({ timeoutMs: 30_000, startPeriodMs: 0 });
  expect(read({ Healthcheck: { Test, Timeout: 2e9, StartPeriod: 9e10 } })).toMatchObject({
    timeoutMs: 2000,
    startPeriodMs: 90_000,
  });
});
