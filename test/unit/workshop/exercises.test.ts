/** Tests the calculations of the course. The tests in test/e2e/workshop run on a real engine. */
import { once } from "node:events";
import { createServer, type AddressInfo } from "node:net";
import type { Exchange } from "../../../tools/live/load";
import {
  formatMeasurement,
  hasSettled,
  summarizeEvents,
} from "../../../workshop/cluster/measurement";
import { fetchText } from "../../../workshop/cluster/problems";
import { parsePrediction } from "../../../workshop/exercises/prediction";

test.each([
  ["S2, s1 s1", "s1 s2"],
  ["None", "none"],
  ["s1 spare1", "s1 spare1"],
  ["", undefined],
  ["?", undefined],
  ["none s1", undefined],
  ["npx scaling-lab exercise 4", undefined],
])("the prediction %j means %j", (answer, names) =>
  expect(parsePrediction(answer, ["ha", "s1", "s2"])).toBe(names),
);

const served = (at: number, node: string): Exchange => ({ at, took: 1, node });
const lost = (at: number): Exchange => ({ at, took: 1, lost: "status 503" });

test.each([
  ["a join whose node is not in use", [2000, 12_000], [], false],
  ["a join whose node is in use", [2000, 12_000], [served(25_900, "b")], true],
  ["a stop that still loses requests", [2000, 12_000, 22_000], [lost(31_000)], false],
  ["a stop that has lost requests", [2000, 12_000, 22_000], [lost(25_000)], true],
  ["a stop without losses", [2000, 12_000, 22_000], [], true],
])("whether the measurement continues after %s", (_, startedAt, later, expected) => {
  const exchanges = [served(0, "s1"), served(4500, "a"), ...later];
  expect(hasSettled(exchanges, startedAt, 32_000)).toBe(expected);
});

test("a measurement assigns each lost request and each new node to its event", () => {
  const startedAt = [2000, 12_000, 22_000, 32_000];
  const successes = [served(0, "s1"), served(3000, "s1"), served(4500, "a"), served(13_000, "b")];
  const cluster = summarizeEvents(
    [...successes, lost(22_100), lost(23_600), lost(37_800)],
    startedAt,
  );
  const lab = summarizeEvents(successes.slice(0, 3), startedAt);
  expect(formatMeasurement({ at: "", nodeCount: 1, cluster, lab }).split("\n").slice(0, 5)).toEqual(
    [
      "Event           Your cluster                  Finished lab",
      "docker start A  0 lost, in use after 2.5 s    0 lost, in use after 2.5 s",
      "docker start B  0 lost, in use after 1.0 s    0 lost, never used",
      "docker stop A   2 lost, the last after 1.6 s  0 lost",
      "docker kill B   1 lost, the last after 5.8 s  0 lost",
    ],
  );
});

test("a request fails at once if Docker accepts the connection before HAProxy listens", async () => {
  const server = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
  await once(server, "listening");
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/`;
  expect(await fetchText(url).finally(() => server.close())).toBeUndefined();
});
