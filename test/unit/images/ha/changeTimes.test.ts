import { ChangeTimes, listDifferent } from "../../../../images/ha/src/changeTimes";

const NOON = 1_800_000_000_000;
beforeEach(() => {
  jest.useFakeTimers({ now: NOON });
});
afterEach(() => {
  jest.useRealTimers();
});

test("the balancer remembers the last change of each node for ten minutes", () => {
  const changes = new ChangeTimes();
  changes.note("gossip", ["s1", "s2"]);
  changes.note("cfg", ["s1"], NOON + 20);
  changes.note("gossip", ["s1"], NOON + 5000);
  expect(changes.read()).toEqual({
    s1: { gossip: NOON + 5000, cfg: NOON + 20 },
    s2: { gossip: NOON },
  });
  jest.advanceTimersByTime(602_000);
  expect(Object.keys(changes.read())).toEqual(["s1"]);
});

test("a node that is new, gone or at another address has changed", () => {
  const list = (...addresses: string[]) =>
    addresses.map((address) => ({ name: address.slice(0, 2), address, port: 3000 }));
  expect(listDifferent(list("s1", "s2", "s3 a"), list("s1", "s3 b", "s4")).sort()).toEqual([
    "s2",
    "s3",
    "s4",
  ]);
});
