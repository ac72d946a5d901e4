/** Who may use the engine after the setup. A model replaces the programs that run as root, and the engine's socket. */
import { connectDocker } from "../../../../lib/engine/connect";
import { dockerEngine } from "../../../../tools/setup/dockerEngine";
import { findOnPath, installPackages, runAsRoot } from "../../../../tools/setup/programs";
import { progress } from "../../../../tools/setup/progress";
import { completeSetupStep } from "../../../../tools/setup/step";

jest.mock("../../../../lib/engine/connect");
jest.mock("../../../../lib/engine/system", () => ({ findSystem: () => "Linux" }));
jest.mock("../../../../tools/setup/programs", () => ({
  asRoot: (command: string[]) => command,
  findOnPath: jest.fn(),
  installPackages: jest.fn(),
  runAsRoot: jest.fn(),
}));
jest.mock("node:os", () => ({
  ...jest.requireActual<object>("node:os"),
  userInfo: () => ({ username: "ada" }),
}));

type Engine = "missing" | "stopped" | "running";

/** @returns what the setup prints and runs as root, in order */
function simulate(uid: number, engine: Engine): string[] {
  const events: string[] = [];
  let mayConnect = uid === 0;
  process.env.DOCKER_HOST = "unix:///var/run/docker.sock";
  jest.spyOn(process, "getuid").mockReturnValue(uid);
  jest.spyOn(progress, "print").mockImplementation((line) => void events.push(line));
  jest.mocked(findOnPath).mockImplementation((name) => {
    return name === "dockerd" && engine === "missing" ? undefined : name;
  });
  jest.mocked(installPackages).mockImplementation(async (...packages) => {
    events.push(`install ${packages.join(" ")}`);
    engine = "stopped";
  });
  jest.mocked(runAsRoot).mockImplementation(async (command) => {
    events.push(command.join(" "));
    if (command[0] === "systemctl" || command.includes("dockerd")) engine = "running";
    if (command[0] === "chown" && engine === "running") mayConnect = true;
  });
  const version = async () => {
    if (engine !== "running") throw new Error("connect ENOENT");
    if (!mayConnect) throw new Error("connect EACCES; add yourself to the group");
    return { Version: "26.1" };
  };
  jest.mocked(connectDocker).mockReturnValue({ version } as never);
  return events;
}

const changesAccess = (event: string) => /^(usermod|chown) /.test(event);

test("a user for whom Docker is installed can use it at once and after the next login, and is told first", async () => {
  const events = simulate(1000, "missing");
  await completeSetupStep(dockerEngine);
  expect(events.filter(changesAccess)).toEqual([
    "usermod --append --groups docker ada",
    "chown ada /var/run/docker.sock",
  ]);
  const notice = events.findIndex((event) => event.includes("adds ada to the group docker"));
  expect(events[notice + 1]).toMatch(/^install docker\.io .*\?not\(\?virtual\) apparmor /);
  expect(events.at(-1)).toMatch(/^✓ Docker engine: 26.1/);
});

test("root joins no group", async () => {
  const events = simulate(0, "missing");
  await completeSetupStep(dockerEngine);
  expect(events.filter(changesAccess)).toEqual([]);
});

test.each<Engine>(["stopped", "running"])(
  "without access to an existing engine that is %s, the setup stops with only that advice",
  async (engine) => {
    const events = simulate(1000, engine);
    await expect(completeSetupStep(dockerEngine)).rejects.toThrow(
      /^connect EACCES; add yourself to the group$/,
    );
    expect(events.filter(changesAccess)).toEqual([]);
  },
);
