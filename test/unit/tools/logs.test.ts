import {
  createSelection,
  isPassedCheck,
  parseCentralLines,
  parseLine,
  parseRange,
  parseSince,
} from "../../../tools/logs";

test("the time that s6 wrote is removed, because Docker adds the same time", () => {
  const time = "2026-01-02T03:04:05.123456789Z";
  const fromS6 = "2026-01-02 03:04:05.123456  app: s1 listens";
  expect(parseLine("s1", `${time} ${fromS6}`)).toEqual({
    name: "s1",
    time,
    text: "app: s1 listens",
  });
  const other = "2026-01-02 03:04:05.123 INFO: ready";
  expect(parseLine("s1", `${time} ${other}`).text).toBe(other);
});

test("a line of the log collector has the name of its file and the time that s6 wrote", () => {
  const output = "s1:2026-01-02 03:04:05.123456789  app: GET /: 200\nno line\n";
  expect(parseCentralLines(output)).toEqual([
    { name: "s1", time: "2026-01-02T03:04:05.123456789Z", text: "app: GET /: 200" },
  ]);
});

test.each([
  ["30s", 970],
  ["5m", 700],
  ["0h", 1000],
])("--since %s", (text, seconds) => expect(parseSince(text, 1_000_400)).toBe(seconds));

test.each(["5", "5 m", "-5m", "yesterday"])("--since %s is refused", (text) =>
  expect(() => parseSince(text)).toThrow(`--since: got ${text}, expected a time such as`),
);

test.each([
  ['"GET /?health-check HTTP/1.1" 200', undefined, true],
  ['"GET /healthz HTTP/1.1" 200', "/healthz", true],
  ['"GET /healthz HTTP/1.1" 200', undefined, false],
  ['"GET / HTTP/1.1" 200', "/", false],
  ['"GET /ready HTTP/1.1" 500 200', "/ready", false],
  ['"GET /ready HTTP/1.1" 200 500', "/ready", true],
  ['"GET /ready HTTP/1.1" 404 9 "-" "health-check"', "/ready", false],
  ['"GET /?health-check HTTP/1.1" 404', undefined, true],
  ['"GET /?health-check HTTP/1.1" 503', undefined, false],
  ["GET /ready 500 3.1 ms - 200", "/ready", false],
  ["GET /ready \x1b[32m200\x1b[0m 3.1 ms - 500", "/ready", true],
  ["GET /ready => generated 200 bytes in 204 msecs (HTTP/1.1 500)", "/ready", false],
  ["10.0.0.2:41234 [200]: GET /?health-check", undefined, true],
  ['{"size": 200, "status": 503, "agent": "health-check"}', "/ready", false],
  ['{"statusCode":200,"agent":"health-check"}', "/ready", true],
  ['Started GET "/?health-check" for 10.0.0.2', undefined, true],
  ['  Parameters: {"health-check"=>nil}', undefined, true],
  ["GET /ready timed out", "/ready", false],
  ["    at ping (/srv/health-check.js:200:7)", undefined, false],
  ['connect() failed (111: Connection refused), request: "GET /?health-check HTTP/1.1"', "", false],
])(
  "whether %s is a health check that passed, if the health path is %s: %s",
  (text, path, isCheck) =>
    expect(isPassedCheck({ name: "s1", time: "", text }, path)).toBe(isCheck),
);

test.each([
  [[], "ha s1 spare1 api.1 worker"],
  [["web"], "s1 spare1"],
  [["api", "worker"], "api.1 worker"],
  [["s1"], "s1"],
])("logs %j shows %s", (wanted, shown) => {
  const names = ["ha", "s1", "spare1", "api.1", "worker"];
  expect(names.filter(createSelection(wanted, "web")).join(" ")).toBe(shown);
});

test("--tail limits the lines, also together with --since", () => {
  const options = [{}, { tail: "0" }, { tail: "all" }, { since: "1h" }, { since: "1h", tail: "5" }];
  expect(options.map((values) => parseRange(values).count)).toEqual([
    200,
    0,
    Infinity,
    Infinity,
    5,
  ]);
  expect(() => parseRange({ tail: "ten" })).toThrow("--tail: got ten, expected a number");
});
