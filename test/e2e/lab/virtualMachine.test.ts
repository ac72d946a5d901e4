/** The checks on a real engine whose host name differs from this computer's, as with Docker Desktop. */
import { once } from "node:events";
import { createServer } from "node:net";
import { findFreePortRange } from "../../../lib/checks/freePorts";
import { inspectHost } from "../../../lib/checks/inspectHost";
import { checkPorts } from "../../../lib/checks/checkPorts";
import { planTopology } from "../../../lib/plan/planTopology";
import { parseStackState } from "../../../lib/state/stackState";
import { LAB } from "../../support/data/labConfig";

jest.mock("node:os", () => ({
  ...jest.requireActual<object>("node:os"),
  hostname: () => "laptop",
}));

test("ports that other programs use are refused before the update", async () => {
  const httpPort = await findFreePortRange("e2e-virtual-machine", 5);
  const ports = {
    httpPort,
    statsPort: httpPort + 1,
    adminPort: httpPort + 2,
    nodePorts: httpPort + 3,
  };
  const config = { ...LAB, ...ports, adminAddress: "127.0.0.1", namePrefix: "e2e-vm-" };
  const lab = { config, topology: planTopology(config) };
  const check = async () => checkPorts(lab, await inspectHost(lab, parseStackState([], "test")));
  expect(await check()).toEqual([]);

  const used = [ports.httpPort, ports.nodePorts + 1];
  const programs = used.map((port) => createServer().listen(port, "127.0.0.1"));
  try {
    await Promise.all(programs.map((program) => once(program, "listening")));
    expect(await check()).toEqual(
      used.map((port): unknown =>
        expect.stringContaining(`another program on this host has 127.0.0.1:${port};`),
      ),
    );
  } finally {
    for (const program of programs) program.close();
  }
});
