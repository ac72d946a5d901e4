import type Docker from "dockerode";
import { PROJECT_LABEL } from "../../../../../lib/engine/labels";
import { explainHidingVolumes } from "../../../../../rollout/resources/health/hidingVolumes";

const OF_PROJECT = { "com.docker.compose.project": "shop" };
const mockLabels: Record<string, object> = {
  kept: OF_PROJECT,
  named: { ...OF_PROJECT, "com.docker.compose.volume": "named" },
  external: {},
  fresh: { "com.docker.volume.anonymous": "" },
};
jest.mock("../../../../../lib/engine/connect", () => ({
  connectDocker: () => ({
    getVolume: (Name: string) => ({ inspect: async () => ({ Name, Labels: mockLabels[Name] }) }),
  }),
}));
jest.mock("../../../../../lib/engine/imageFiles", () => ({
  hasFilesAt: async (_image: string, path: string) => path !== "/app/uploads",
}));

test.each([
  ["kept", "/app/.venv", true],
  ["kept", "/app/vendor/bundle", true],
  ["kept", "/app/uploads", false],
  ["kept", "/application", false],
  ["named", "/app/.venv", false],
  ["external", "/app/.venv", false],
  ["fresh", "/app/node_modules", false],
])("the %s volume at %s can be the cause of a crash: %s", async (name, path, isNamed) => {
  const details = {
    Config: { Labels: { [PROJECT_LABEL]: "shop" } },
    HostConfig: { Mounts: [{ Source: name === "fresh" ? "" : name }] },
    Mounts: [
      { Type: "bind", Destination: "/app" },
      { Type: "volume", Destination: path, Name: name },
    ],
  };
  const container = { inspect: async () => details } as unknown as Docker.Container;
  expect(await explainHidingVolumes(container)).toEqual(
    isNamed ? expect.stringContaining(`anonymous volume at ${path}:`) : undefined,
  );
});
