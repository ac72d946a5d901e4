import { execFileSync } from "node:child_process";
import { once } from "node:events";
import { createServer, type AddressInfo } from "node:net";
import { parseStackState } from "../../../../lib/state/stackState";
import { parseListeners } from "../../../../lib/engine/listeners";
import { keyOf, type Host } from "../../../../lib/checks/host";
import { createOwnershipTest } from "../../../../lib/checks/inspectHost";
import { checkEngine } from "../../../../lib/checks/checkEngine";
import { checkPorts } from "../../../../lib/checks/checkPorts";
import { readKernel } from "../../../../lib/checks/machine";
import { findListeners } from "../../../../lib/checks/tryPorts";
import { LAB_LABEL } from "../../../../lib/engine/labels";
import { planTopology } from "../../../../lib/plan/planTopology";
import { LAB } from "../../../support/data/labConfig";

/** /proc/net/tcp and /proc/net/tcp6. The second line is an open connection, the others are listeners. */
const TABLES = `  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   uid
   0: 0100007F:0050 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0
   1: 0100007F:0051 0200007F:9C40 01 00000000:00000000 00:00000000 00000000     0
   2: 00000000:01BB 00000000:0000 0A 00000000:00000000 00:00000000 00000000     0
  sl  local_address                         remote_address                        st
   0: 00000000000000000000000000000000:0052 00000000000000000000000000000000:0000 0A 00000000:00000000
   1: 00000000000000000000000001000000:0053 00000000000000000000000000000000:0000 0A 00000000:00000000
   2: 0000000000000000FFFF00000200007F:0054 00000000000000000000000000000000:0000 0A 00000000:00000000
   3: 000080FE00000000FF005450B6AD1DFE:0055 00000000000000000000000000000000:0000 0A 00000000:00000000
`;

test("parses the listeners in the kernel's tables", () => {
  expect(parseListeners(TABLES)).toEqual([
    { address: "127.0.0.1", port: 80 },
    { address: "0.0.0.0", port: 443 },
    { address: "::", port: 82 },
    { address: "::1", port: 83 },
    { address: "127.0.0.2", port: 84 },
    { address: "fe80::5054:ff:fe1d:adb6", port: 85 },
  ]);
});

const isLinux = process.platform === "linux";

const FINDERS: [string, typeof findListeners][] = [["by a connection", findListeners]];
if (isLinux) FINDERS.push(["in the tables of Linux", async (ports) => readKernel(ports).refused]);

describe.each(FINDERS)("a listener is found %s", (_, find) => {
  test.each([
    ["the same address", "127.0.0.1", true],
    ["all addresses", "0.0.0.0", true],
    // macOS has no second IPv4 loopback address.
    ["another address", isLinux ? "127.0.0.2" : "::1", false],
    ["all addresses of IPv6 and IPv4", "::", true],
  ])("on %s", async (_, host, expected) => {
    const server = createServer().listen({ port: 0, host });
    await once(server, "listening");
    const wanted = { ip: "127.0.0.1", port: (server.address() as AddressInfo).port };
    try {
      const inUse = { [keyOf(wanted)]: expect.stringMatching(/^EADDRINUSE/) as string };
      expect(await find([wanted])).toEqual(expected ? inUse : {});
    } finally {
      server.close();
    }
  });
});

/** Prints whether the port in its argument is refused. */
const AS_USER = `const { readKernel } = require("./lib/checks/machine");
console.log(JSON.stringify(readKernel([{ ip: "127.0.0.1", port: Number(process.argv[1]) }]).refused))`;
/** Only root on Linux can bind a privileged port, and then drop the capability to do so. */
const ifRoot = isLinux && process.getuid?.() === 0 ? test : test.skip;

ifRoot("a used port below 1024 is detected without the capability to bind it", async () => {
  const findRefused = (port: number) => {
    const program = ["--require", "./typescript.cjs", "--eval", AS_USER, String(port)];
    const withoutCapability = ["--bounding-set=-net_bind_service", process.execPath, ...program];
    return execFileSync("setpriv", withoutCapability, { encoding: "utf8" }).trim();
  };
  const server = createServer().listen(1023, "0.0.0.0");
  await once(server, "listening");
  try {
    expect(findRefused(1023)).toBe('{"127.0.0.1:1023":"EADDRINUSE"}');
    expect(findRefused(1022)).toBe("{}");
  } finally {
    server.close();
  }
});

const engine = {
  address: "unix:///run/user/1000/docker.sock",
  source: "DOCKER_HOST",
  version: "28.5.2",
  api: "1.51",
  isPodman: false,
};
const recorded = parseStackState([], "test");
const bare = {
  engine,
  networks: [],
  containers: [],
  unrecordedObjects: [],
  refused: {},
  recorded,
} as Host;
const check = (lowestPort: number | undefined, overrides: Partial<Host> = {}) => {
  const config = { ...LAB, httpPort: 80 };
  const lab = { config, topology: planTopology(config) };
  return checkPorts(lab, { ...bare, engine: { ...engine, lowestPort }, ...overrides });
};

test("a rootless engine cannot publish port 80, unless the kernel or the user allows it", () => {
  expect(check(1024)).toEqual([
    "httpPort: got 80, expected 1024 or higher, because the engine is rootless. " +
      "To allow lower ports, run: sudo sysctl net.ipv4.ip_unprivileged_port_start=80",
  ]);
  expect(check(80)).toEqual([]);
  expect(check(undefined)).toEqual([]);
  const ports = [{ ip: "127.0.0.1", port: 80 }];
  const container = { name: "x-ha", own: true, state: "running", ports };
  expect(check(1024, { containers: [container] })).toEqual([]);
});

test("Podman is refused", () => {
  const lab = { config: LAB, topology: planTopology(LAB) };
  const podman = { ...engine, isPodman: true, version: "4.3.1" };
  const [problem] = checkEngine(lab, { ...bare, engine: podman });
  expect(problem).toContain(
    "(DOCKER_HOST) is Podman 4.3.1; this program needs Docker 20.10 or newer",
  );
});

test.each<[string, string, Record<string, string>, boolean]>([
  ["its id as a label", "new", { [LAB_LABEL]: "1f", stack: "dev" }, true],
  ["a recorded name and the recorded labels", "s1", { stack: "dev", role: "backend" }, true],
  ["a recorded name, but no labels", "s1", { stack: "dev" }, false],
  ["a recorded name, but another lab's id", "s2", { [LAB_LABEL]: "2e" }, false],
  ["another name", "s3", { stack: "dev", role: "backend" }, false],
])("what belongs to the lab: %s", (_, name, labels, isOwn) => {
  const recorded = new Map([
    ["s1", Object.entries({ stack: "dev", role: "backend" })],
    ["s2", Object.entries({ [LAB_LABEL]: "1f" })],
  ]);
  const toLabels = (pairs: [string, string][]) => pairs.map(([label, value]) => ({ label, value }));
  const map = new Map([...recorded].map(([key, pairs]) => [key, toLabels(pairs)]));
  expect(createOwnershipTest({ labId: "1f", labels: map })(name, labels)).toBe(isOwn);
});
