import { stripVTControlCharacters } from "node:util";
import { createSelection } from "../../../tools/logs";
import { createFormatter, formatTime, isPassedCheck, parseLine } from "../../../tools/logs/lines";
import { formatEnd, parseRange, parseTime } from "../../../tools/logs/range";
import { parseCentralLines } from "../../../tools/logs/read";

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

test("so is the time in a line of the access log", () => {
  const line = 'haproxy: 203.0.113.5 [02/Jan/2026:03:04:05.100] GET "/" 200 17 ms';
  expect(parseLine("ha", `2026-01-02T03:04:05.123456789Z ${line}`).text).toBe(
    'haproxy: 203.0.113.5 GET "/" 200 17 ms',
  );
});

test("a line of the log collector has the name of its file and the time that s6 wrote", () => {
  const output = "s1:2026-01-02 03:04:05.123456789  app: GET /: 200\nno line\n";
  expect(parseCentralLines(output)).toEqual([
    { name: "s1", time: "2026-01-02T03:04:05.123456789Z", text: "app: GET /: 200" },
  ]);
});

const NOW = Date.UTC(2027, 0, 8, 12);
const ago = (seconds: number) => NOW / 1000 - seconds;
const inLocalTime = (hour: number, minute = 0, second = 0) =>
  new Date(2027, 0, 7, hour, minute, second).getTime() / 1000;

test.each([
  ["30s", ago(30)],
  ["1h30m", ago(5400)],
  ["1.5h", ago(5400)],
  ["500ms", ago(0.5)],
  ["2d", ago(172_800)],
  ["99999d", 0],
  ["2027-01-07", inLocalTime(0)],
  ["2027-01-07T15", inLocalTime(15)],
  ["2027-01-07T15:04", inLocalTime(15, 4)],
  ["2027-01-07 15:04:05.250", inLocalTime(15, 4, 5) + 0.25],
  ["2027-01-08T11:00:00Z", ago(3600)],
  ["2027-01-08T11:00:00.500000000Z", ago(3599.5)],
  ["2027-01-08T13:00+02:00", ago(3600)],
  ["2027-01-08Z", ago(43_200)],
  ["1799400000.25", 1_799_400_000.25],
])("--since %s is read as `docker logs` reads it", (text, seconds) =>
  expect(parseTime("--since", text, NOW)).toBe(seconds),
);

test.each(["", "10", "5 m", "-5m", "1h30", "yesterday", "15:00", "2027-02-30", "2027-01-07T25:00"])(
  "--until %j is refused",
  (text) =>
    expect(() => parseTime("--until", text)).toThrow(`--until: got ${text}, expected a duration`),
);

test("a period that ends before it begins is refused", () => {
  expect(() => parseRange({ since: "1h", until: "2h" })).toThrow(
    "--until: got 2h, expected a later time than --since 1h",
  );
});

test("a period includes its last instant", () => {
  const end = formatEnd(parseRange({ until: "2027-01-07T15:00Z" }));
  const times = ["2027-01-07T15:00:00.000000000Z", "2027-01-07T15:00:00.000000001Z"];
  expect(times.map((time) => time <= end)).toEqual([true, false]);
});

test("a line has its date unless it is from today, in local time", () => {
  const now = new Date(2027, 0, 8, 0, 5);
  const times = [
    new Date(2027, 0, 8, 0, 0, 1, 7),
    new Date(2027, 0, 7, 23, 59),
    new Date(2026, 0, 8),
  ];
  expect(times.map((time) => formatTime(time.toISOString(), now))).toEqual([
    "00:00:01.007",
    "2027-01-07 23:59:00.000",
    "2026-01-08 00:00:00.000",
  ]);
});

test("--timestamps shows the engine's own timestamp", () => {
  const line = { name: "s1", text: "ready", time: "2026-01-02T03:04:05.123456789Z" };
  expect(stripVTControlCharacters(createFormatter(4, true)(line))).toBe(`${line.time} s1    ready`);
});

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
  ['haproxy: 10.0.0.2 [08/Jan/2027:17:25:11.123] GET "/health-check-tips" 200 1 ms', "", false],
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
  expect(parseRange({ until: "1h" }).count).toBe(Infinity);
  expect(() => parseRange({ tail: "ten" })).toThrow("--tail: got ten, expected a number");
});
