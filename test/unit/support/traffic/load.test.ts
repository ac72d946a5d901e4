/** The load generators, against small servers that misbehave on purpose. */
import { Agent, createServer, type RequestListener } from "node:http";
import { duplexPair, type Duplex } from "node:stream";
import { setTimeout as delay } from "node:timers/promises";
import { sendDuring } from "../../../../tools/live/load";
import {
  listLostApartFromKill,
  listLostApartFromOutage,
  longestGap,
  summarize,
  underLoads,
  type Exchange,
  type LoadOptions,
} from "../../../support/traffic/load";
import { whileVisiting } from "../../../support/traffic/visitors";
import { useFakeClock } from "../../../support/mocks/fakeClock";

useFakeClock();

afterEach(() => jest.restoreAllMocks());

/** Connects all requests to a new server. They stay in memory, because the clock would not wait for a socket. */
function serve(listener: RequestListener = (_request, response) => response.end()): void {
  const server = createServer(listener);
  const agent = Agent.prototype as unknown as { createConnection: () => Duplex };
  const ignore = () => undefined;
  jest.spyOn(agent, "createConnection").mockImplementation(() => {
    const [clientEnd, serverEnd] = duplexPair();
    server.emit("connection", serverEnd);
    return Object.assign(clientEnd, {
      ref: ignore,
      unref: ignore,
      setKeepAlive: ignore,
      setTimeout: ignore,
    });
  });
}

async function measure(work: () => Promise<void>, options: LoadOptions = {}) {
  const defaults = { rate: 100, postRate: 0, expectedStatuses: { GET: 200, POST: 200 } };
  const [result] = await underLoads([1], work, { ...defaults, ...options });
  return result;
}

/** Lets time pass without a timer, as a synchronous call or a busy machine does. */
function block(ms: number): void {
  const now = performance.now.bind(performance);
  // Each test has its own fake `performance`.
  performance.now = () => now() + ms;
}

describe("every request that is due is accounted for", () => {
  test("while the server holds more requests than may be open, the others are sent later", async () => {
    let held = Promise.resolve();
    let open = 0;
    let mostOpen = 0;
    serve((_request, response) => {
      mostOpen = Math.max(mostOpen, ++open);
      void held.then(() => {
        open--;
        response.end();
      });
    });
    const result = await measure(() => (held = delay(1500)), { rate: 200 });
    expect(result.lost).toEqual([]);
    expect(summarize(result, "fresh").sent).toBeGreaterThanOrEqual(300);
    expect(mostOpen).toBeLessThan(400);
  });

  test("if the server never responds, those that could not be sent are lost too", async () => {
    serve(() => undefined);
    const result = await measure(() => delay(1000), { rate: 300, timeoutMs: 1000 });
    expect(summarize(result, "fresh").sent).toBeGreaterThanOrEqual(300);
    expect(result.lost).toHaveLength(result.sent);
  });

  test.each([
    ["during the work", 50],
    ["at the end of the work", undefined],
  ])("a stall of the client %s neither drops nor loses one", async (_when, thenMs) => {
    serve();
    const work = async () => {
      block(1000);
      if (thenMs) await delay(thenMs);
    };
    const result = await measure(work, { rate: 250 });
    expect(result.lost).toEqual([]);
    expect(summarize(result, "fresh").sent).toBeGreaterThanOrEqual(250);
    expect(result.stalled).toBeGreaterThan(900);

    jest.spyOn(globalThis, "fetch").mockImplementation(() => delay(10, new Response()));
    const exchanges = await sendDuring("http://127.0.0.1:1", () => 170, work);
    expect(exchanges.filter(({ lost }) => lost)).toEqual([]);
    expect(exchanges.length).toBeGreaterThanOrEqual(169);

    const { visits } = await whileVisiting(
      () => Promise.resolve(),
      100,
      () => work().then(() => ({})),
    );
    expect(visits.length).toBeGreaterThanOrEqual(9);
  });

  test("visits that cannot be made fail the test", async () => {
    const visiting = whileVisiting(
      () => delay(2500),
      2,
      () => delay(500, {}),
      { timeoutMs: 1000 },
    );
    await expect(visiting).rejects.toThrow("too many requests are waiting");
  });
});

test("maxOpen slows the load down while the server hangs, and the requests that hang are lost", async () => {
  serve(() => undefined);
  const result = await measure(() => Promise.resolve(), { maxOpen: 25, timeoutMs: 500 });
  const countOpen = (time: number) =>
    result.exchanges.filter(({ at, took }) => at <= time && time < at + took).length;
  expect(Math.max(...result.exchanges.map(({ at }) => countOpen(at)))).toBe(25);
  expect(result.sent).toBeGreaterThan(25);
  expect(result.lost).toHaveLength(result.sent);
});

describe("the load covers the whole work, or fails", () => {
  test("if the work outlasts the limit, and sends nothing beyond it", async () => {
    let received = 0;
    serve((_request, response) => response.end(String(++received)));
    const measuring = measure(() => delay(2000), { maxLoadMs: 500 });
    await expect(measuring).rejects.toThrow("the load stopped after 500 ms");
    expect(received).toBeLessThan(2 * 100 * 2);
  });

  test("if the work blocks the client", async () => {
    serve();
    const measuring = measure(async () => block(700), { timeoutMs: 500 });
    await expect(measuring).rejects.toThrow("the test process was blocked");
  });
});

describe("a slow response", () => {
  test("is not lost after the 6 s that HAProxy may hold it, but is after a longer stall", async () => {
    const delays: number[] = [];
    serve((_request, response) => {
      setTimeout(() => response.end(), delays.pop() ?? 0).unref();
    });
    const work = async () => {
      delays.push(6000, 12_000);
      while (delays.length > 0) await delay(10);
    };
    const { exchanges, lost } = await measure(work, { rate: 10 });
    expect(lost).toEqual([expect.stringContaining("no response within 10 s")]);
    expect(exchanges.filter(({ took }) => took > 5900)).toHaveLength(2);
  });

  test("is not lost because of the time in which the client stalls", async () => {
    let held = Promise.resolve();
    serve((_request, response) => void held.then(() => response.end()));
    const stallMidway = async () => {
      await delay(100);
      block(1500);
      await delay(600);
    };
    const { lost } = await measure(() => (held = stallMidway()), { timeoutMs: 2000 });
    expect(lost).toEqual([]);
  });

  test("whose body stalls is not taken for the response of a killed node", async () => {
    serve((_request, response) => response.write("half"));
    const { lostRetryable, sent } = await measure(() => delay(0), { timeoutMs: 1000 });
    expect(lostRetryable).toHaveLength(sent);
  });
});

describe("after a kill", () => {
  const began = 1_000_000;
  const killedAt = began + 5000;
  const exchange = (changes: Partial<Exchange>): Exchange => ({
    shape: "fresh",
    method: "GET",
    at: 4990,
    took: 20,
    ...changes,
  });

  test.each<[Partial<Exchange>, boolean]>([
    [{ method: "POST", lost: "status 502" }, true],
    [{ method: "POST", lost: "ECONNRESET" }, true],
    [{ lost: "ECONNRESET", isTruncated: true }, true],
    [{ lost: "status 502" }, false],
    [{ lost: "ECONNRESET" }, false],
    [{ method: "POST", lost: "status 503" }, false],
    [{ method: "POST", lost: "status 502", at: 4000 }, false],
    [{ method: "POST", lost: "status 502", at: 5200 }, false],
  ])("of a node, %j is excused: %s", (changes, isExcused) => {
    const load = { began, exchanges: [exchange({}), exchange(changes)] };
    const kill = { from: killedAt, until: killedAt + 100 };
    expect(listLostApartFromKill(load, kill)).toHaveLength(isExcused ? 0 : 1);
  });

  /** Each character is a second: "." is served, "k" is served on an open connection, and "x" is lost. */
  const parsePattern = (pattern: string) =>
    [...pattern].map((mark, second) =>
      exchange({
        at: 1000 * second,
        shape: mark === "k" ? "keep-alive" : "fresh",
        lost: mark === "x" ? "ECONNREFUSED" : undefined,
      }),
    );

  test.each([
    [".....xxxxxxxxx..", []],
    [".....xkx..", []],
    ["..x..xx..", [2000, 5000, 6000]],
    [".....xx.x.", [8000]],
    [".....xx", [5000, 6000]],
    [".......", []],
  ])(
    "of the balancer in second 5, %s has these losses apart from the outage: %j",
    (pattern, times) => {
      const exchanges = parsePattern(pattern);
      const unexcused = listLostApartFromOutage({ began, exchanges }, killedAt);
      expect(unexcused.map(({ at }) => at)).toEqual(times);
    },
  );

  test.each([
    [".....xxx.xx..", []],
    [".....x...xx..", [9000, 10_000]],
    [".....xxxxx.x.", [11_000]],
  ])("of a relay in second 5 and the balancer in second 7, %s has these: %j", (pattern, times) => {
    const load = { began, exchanges: parsePattern(pattern) };
    const shutdown = { from: began + 7000, until: began + 9000 };
    expect(listLostApartFromOutage(load, killedAt, shutdown).map(({ at }) => at)).toEqual(times);
  });

  test("an outage that lasts until the end of the load is the longest gap", () => {
    const exchanges = [exchange({ at: 0 }), exchange({ at: 9020, lost: "ECONNREFUSED" })];
    expect(longestGap({ exchanges })).toBe(9000);
  });
});
