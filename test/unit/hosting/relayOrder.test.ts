/** When an update replaces the relays, in relation to the nodes and the balancer. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { RUNNING, runProgram, type Registered } from "../../support/mocks/program";
import type { RelayVersion } from "../../../hosting/relayOrder";
import { LAB } from "../../support/data/labConfig";

const folder = mkdtempSync(join(tmpdir(), "relay-order-"));
afterAll(() => rmSync(folder, { recursive: true }));
writeFileSync(
  join(folder, "compose.yaml"),
  `services:
  web: { build: ., expose: [80] }
  api: { build: ., expose: [8000] }
  admin: { build: ., expose: [8000] }
  worker: { image: worker, depends_on: [web] }
`,
);
const CONFIG = {
  ...LAB,
  app: join(folder, "compose.yaml"),
  appService: "web",
  routes: { api: "/api", admin: "/admin" },
};
const RELAYS = ["ha-relay.api", "ha-relay.admin", "ha-relay"];

interface Situation {
  /** Turns the declared relay of `api` into the recorded one. */
  change?: (relay: RelayVersion) => void;
  recordedImage?: string;
  status?: string;
}

let deployed: Registered[];
beforeAll(async () => {
  deployed = (await runProgram(CONFIG)).registered;
});

/** Runs the program against a state. @returns whether one resource waits for another, directly or not */
async function update({ change, recordedImage = "sha256:old", status = "running" }: Situation) {
  const resources: { urn: string; type: string; outputs: object }[] = deployed
    .filter(({ name }) => RELAYS.includes(name))
    .map(({ type, name, inputs }) => {
      const outputs = JSON.parse(JSON.stringify(inputs)) as RelayVersion;
      outputs.service.image = recordedImage;
      if (name === "ha-relay.api") change?.(outputs);
      return { urn: name, type, outputs };
    });
  const inspect = () => Promise.resolve({ State: { Status: status }, Config: {} });
  Object.assign(jest.requireMock<object>("../../../lib/engine/connect"), {
    connectDocker: () => ({
      listContainers: () => Promise.resolve([]),
      getContainer: () => ({ inspect }),
      getImage: () => ({ inspect }),
    }),
  });
  const { registered } = await runProgram(CONFIG, { ...RUNNING, state: { resources } });
  const byName = new Map(
    registered.filter(({ type }) => !type.endsWith("Image")).map((one) => [one.name, one]),
  );
  const listAwaited = (name: string) => {
    const awaited = new Set([name]);
    for (const next of awaited) {
      for (const urn of byName.get(next)?.options.dependenciesList ?? []) {
        if (!urn.includes("Image::")) awaited.add(urn.split("::").at(-1)!);
      }
    }
    return awaited;
  };
  return (later: string, earlier: string) => listAwaited(later).has(earlier);
}

test("with a new image, all relays are replaced at the same moment as the balancer", async () => {
  const waitsFor = await update({});
  for (const container of [...RELAYS, "ha"]) {
    expect(waitsFor(container, "spare")).toBe(true);
    const others = [...RELAYS, "ha"].filter((other) => other !== container);
    expect(others.filter((other) => waitsFor(container, other))).toEqual([]);
  }
  // The new balancer serves only once it has its configuration.
  expect(RELAYS.filter((relay) => waitsFor("haproxy.cfg", relay))).toEqual([]);
  expect(RELAYS.filter((relay) => waitsFor("dependents", relay))).toEqual(RELAYS);
});

test.each<[string, Situation]>([
  ["keeps its image", { recordedImage: "sha256:ha" }],
  ["is stopped", { status: "exited" }],
  ["gets a new name", { change: (relay) => relay.service.networks!.default!.aliases!.pop() }],
  ["gets another port", { change: (relay) => (relay.__plan.port = 9000) }],
  ["follows the ports of an image", { change: (relay) => (relay.__exposed = [9000]) }],
])("a relay that %s comes before the nodes that may need it", async (_, situation) => {
  const waitsFor = await update(situation);
  for (const later of ["api.1", "s1", "ha"]) expect(waitsFor(later, "ha-relay.api")).toBe(true);
});
