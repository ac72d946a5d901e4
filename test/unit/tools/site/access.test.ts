import { userInfo } from "node:os";
import { readKernel } from "../../../../lib/checks/machine";
import { findServer } from "../../../../lib/engine/server";
import { listAccessHints, detectThisComputer } from "../../../../tools/site/access";

jest.mock("../../../../lib/checks/machine", () => ({ readKernel: jest.fn() }));
jest.mock("../../../../lib/engine/system", () => ({ findSystem: () => "Linux" }));

const ROUTES = [
  { network: "172.17.0.1/32", interface: "docker0" },
  { network: "0.0.0.0/0", interface: "eth0" },
  { network: "192.0.2.7/32", interface: "eth0" },
];

test.each([
  ["unix:///var/run/docker.sock", undefined],
  ["tcp://127.0.0.1:2375", undefined],
  ["ssh://me@localhost", undefined],
  ["tcp://10.0.0.5:2376", { host: "10.0.0.5", login: "10.0.0.5" }],
  ["ssh://far.invalid", { host: "far.invalid", login: "far.invalid" }],
  ["ssh://me@far.invalid:2222", { host: "far.invalid", login: "-p 2222 me@far.invalid" }],
])("the engine at %s is on the server %j", (address, server) => {
  expect(findServer({ address })).toEqual(server);
});

const server = { host: "192.0.2.7", login: "me@server" };
const local = "http://127.0.0.1:80";

test("a public site is also shown with the address of its machine", () => {
  expect(listAccessHints(local, "0.0.0.0", server)).toEqual([
    "From other computers: http://192.0.2.7:80",
  ]);
});

test("a site on the server's loopback address is shown with the command for an ssh tunnel", () => {
  expect(listAccessHints(local, "127.0.0.1", server).slice(1)).toEqual([
    "  ssh -N -L 8080:127.0.0.1:80 me@server",
    "Then its address is http://127.0.0.1:8080",
  ]);
  expect(listAccessHints("http://127.0.0.1:21000", "127.0.0.1", server)).toContain(
    "  ssh -N -L 21000:127.0.0.1:21000 me@server",
  );
});

test.each([
  ["the URL has the name of the server", "http://server:80", "0.0.0.0", server],
  ["the user is on the same computer", local, "127.0.0.1", { host: "192.0.2.7" }],
])("if %s, there is no hint", (_, url, publishAddress, computer) => {
  expect(listAccessHints(url, publishAddress, computer)).toEqual([]);
});

test("a user who has logged in with ssh gets the address that ssh has used", () => {
  expect(detectThisComputer("198.51.100.2 50000 192.0.2.7 2222")).toEqual({
    host: "192.0.2.7",
    login: `-p 2222 ${userInfo().username}@192.0.2.7`,
  });
});

test.each([
  ["its address in the default route's network", ROUTES, "192.0.2.7"],
  ["no address if it is offline", [], undefined],
])("without ssh, a computer has %s", (_, routes, host) => {
  jest.mocked(readKernel).mockReturnValue({ routes } as never);
  expect(detectThisComputer("")).toEqual({ host });
});

test("the tunnel to an IPv6 address is quoted, because zsh takes its brackets for a pattern", () => {
  expect(listAccessHints("http://[::1]:8000", "::1", server)).toContain(
    "  ssh -N -L '8000:[::1]:8000' me@server",
  );
});
