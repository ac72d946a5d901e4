/** What the setup would do if no engine responds at the default address. No test runs an installation method. */
import type { SetupStep } from "../../../../tools/setup/step";

interface Situation {
  platform?: NodeJS.Platform;
  kernel?: string;
  distribution?: string;
  programs: string[];
}

function loadStep({ platform = "linux", kernel = "6.12.0", distribution, programs }: Situation) {
  jest.resetModules();
  Object.defineProperty(process, "platform", { value: platform });
  process.env.DOCKER_HOST = "unix:///var/run/docker.sock";
  process.env.WSL_DISTRO_NAME = distribution ?? "";
  jest.doMock("node:os", () => ({
    ...jest.requireActual<object>("node:os"),
    release: () => kernel,
  }));
  jest.doMock("../../../../lib/engine/connect", () => ({
    connectDocker: () => ({ version: () => Promise.reject(new Error("connect ENOENT")) }),
  }));
  jest.doMock("../../../../tools/setup/programs", () => ({
    asRoot: (command: string[]) => command,
    findOnPath: (name: string) => programs.find((program) => program === name),
  }));
  return jest.requireActual<{ dockerEngine: SetupStep }>("../../../../tools/setup/dockerEngine")
    .dockerEngine;
}

const WSL_KERNEL = "6.6.87.2-microsoft-standard-WSL2";

test.each<[string, Situation, string[], string]>([
  ["Debian", { programs: ["apt-get"] }, ["install and start it"], "engine/install"],
  ["WSL", { distribution: "Ubuntu", programs: ["apt-get"] }, [], "WSL integration"],
  ["WSL with sudo", { kernel: WSL_KERNEL, programs: ["apt-get"] }, [], "WSL integration"],
  [
    "WSL with an engine of its own",
    { distribution: "Ubuntu", programs: ["apt-get", "dockerd"] },
    ["start it"],
    "WSL integration",
  ],
  ["macOS", { platform: "darwin", programs: [] }, [], "start Docker Desktop"],
])("on %s", async (_, situation, expected, help) => {
  const step = loadStep(situation);
  const methods = await step.methods();
  expect(methods.map(({ description }) => description.split(",")[0])).toEqual(expected);
  expect(step.help).toContain(help);
});
