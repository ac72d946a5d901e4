import { setTimeout as delay } from "node:timers/promises";
import { startNode, type ComposeNodeInputs } from "../../../../hosting/resources/composeNode";
import { composeRelay } from "../../../../hosting/resources/composeRelay";
import { hasMoved, removeRelay, startRelay } from "../../../../hosting/resources/relayAddresses";
import type { Context } from "../../../../lib/provider/resourceType";
import { useFakeClock } from "../../../support/mocks/fakeClock";

useFakeClock();

/** By container id. */
const mockAddresses: Record<string, string> = {
  api: "10.0.0.10",
  web: "10.0.0.9",
  new: "10.0.0.9",
};

jest.mock("../../../../lib/engine/connect", () => ({
  connectDocker: () => ({
    getContainer: (id: string) => ({
      inspect: () =>
        Promise.resolve({
          NetworkSettings: { Networks: { shop: { IPAddress: mockAddresses[id] } } },
        }),
    }),
  }),
}));
jest.mock("../../../../lib/engine/remove", () => ({ stopAndRemoveContainer: jest.fn() }));
jest.mock("../../../../hosting/resources/composeNode", () => ({ startNode: jest.fn() }));

jest.mock("../../../../hosting/resources/reloadProxies");

const relayOf = (name: string) => ({ name, __service: name, service: {} }) as ComposeNodeInputs;
const contextOf = (id: string) => ({ id, signal: new AbortController().signal }) as Context;

/** Replaces both relays, and asks for the successor of `api` well before the other. */
async function replaceBoth() {
  for (const name of ["api", "web"]) await removeRelay(relayOf(name), contextOf(name));
  const start = (name: string) => startRelay(relayOf(name), contextOf(""));
  return Promise.allSettled([start("api"), delay(200).then(() => start("web"))]);
}

beforeEach(() => jest.mocked(startNode).mockReset());

test("relays start in the order of their old addresses", async () => {
  await replaceBoth();
  const started = jest
    .mocked(startNode)
    .mock.calls.map(([{ name, service }]) => [name, Object.keys(service.depends_on ?? {})]);
  expect(Object.fromEntries(started)).toEqual({ web: [], api: ["web"] });
  expect(await hasMoved(relayOf("web"), "new")).toBe(false);
  expect(await hasMoved(relayOf("api"), "new")).toBe(true);
});

test("relays that start together keep their own haproxy.cfg", async () => {
  jest.mocked(startNode).mockResolvedValue("new");
  for (const name of ["api", "web"]) {
    const service = { configs: [{ source: "haproxy.cfg" }] };
    const relay = { ...relayOf(name), service, configs: { "haproxy.cfg": { content: name } } };
    await composeRelay.apply!(relay as never, contextOf(""));
  }
  const [[api], [web]] = jest.mocked(startNode).mock.calls;
  const merged = { ...api.configs, ...web.configs };
  for (const { name, service } of [api, web]) {
    expect(merged[service.configs![0].source].content).toBe(name);
  }
});

test("a relay that cannot start does not keep the next one down", async () => {
  jest
    .mocked(startNode)
    .mockImplementation(({ name, service }) =>
      name === "web" || service.depends_on
        ? Promise.reject(new Error("port in use"))
        : Promise.resolve("id"),
    );
  expect(await replaceBoth()).toMatchObject([{ value: "id" }, { status: "rejected" }]);
});
