import type Docker from "dockerode";
import { Readable } from "node:stream";
import {
  readLastLines,
  readLastLoggedError,
  readLogs,
  readTimedLines,
} from "../../../../lib/engine/logs";
import { Lines } from "../../../../lib/engine/output";

const container = (log: Buffer | Readable) =>
  ({ logs: async () => log, inspect: async () => ({ State: {} }) }) as unknown as Docker.Container;

async function read(container: Docker.Container): Promise<string[]> {
  const lines: string[] = [];
  await readTimedLines(container, {}, (line) => lines.push(line));
  return lines;
}

/** A log frame as the engine sends it: the stream, the length and the text. */
function frame(stream: number, text: string): Buffer {
  const head = Buffer.alloc(8);
  head[0] = stream;
  head.writeUInt32BE(Buffer.byteLength(text), 4);
  return Buffer.concat([head, Buffer.from(text)]);
}

test("the parts of a long line are joined without the timestamps between them", async () => {
  const log = [
    frame(1, "T1 aaa"),
    frame(2, "T2 other\n"),
    frame(1, "T3 bbb"),
    frame(1, "T4 c c\n"),
  ];
  const lines = ["T2 other", "T1 aaabbbc c"];
  expect(await read(container(Buffer.concat(log)))).toEqual(lines);
  // A followed log arrives in chunks of any length.
  const bytes = Array.from(Buffer.concat(log), (byte) => Buffer.from([byte]));
  expect(await read(container(Readable.from(bytes)))).toEqual(lines);
});

test("reads the log of a container with a TTY, which has no headers and uses CRLF", async () => {
  const log = container(Buffer.from("2026-01-02T03:04:05Z one\r\n2026-01-02T03:04:06Z two\r\n"));
  expect(await read(log)).toEqual(["2026-01-02T03:04:05Z one", "2026-01-02T03:04:06Z two"]);
  expect(await readLogs(log)).toContain("Z one");
});

test("a line ends only at its line feed", () => {
  const emitted: string[] = [];
  const lines = new Lines((line) => emitted.push(line));
  for (const part of ['{"text":"\u2028', '10 %\r20 %"}\r', "\nlast"]) lines.take(part);
  lines.end();
  expect(emitted).toEqual(['{"text":"\u202810 %\r20 %"}', "last"]);
});

test.each([
  [
    "a Python program",
    [
      "-".repeat(40),
      "Exception occurred during processing of request from ('10.0.0.2', 40000)",
      "Traceback (most recent call last):",
      '  File "/app.py", line 9, in do_GET',
      "Exception: no free connection",
      "-".repeat(40),
    ],
    "Exception: no free connection",
  ],
  [
    "a Ruby program",
    ["key not found: SMTP_HOST", "/rails/shop.rb:26:in `fetch'", "\tfrom sidekiq:25:in '<main>'"],
    "key not found: SMTP_HOST",
  ],
  [
    "a proxy that names the health check",
    [
      '[error] connect() failed (111: Connection refused), request: "GET /?health-check HTTP/1.1"',
      '"GET /?health-check HTTP/1.1" 502',
    ],
    '[error] connect() failed (111: Connection refused), request: "GET /?health-check HTTP/1.1"',
  ],
  [
    "a program without errors",
    ["connected", "ready", '"GET /?health-check HTTP/1.1" 200', "GET / 200 3.1 ms"],
    "ready",
  ],
])("finds the failure reason in the log of %s", async (_, lines, reason) => {
  expect(await readLastLoggedError(container(frame(2, `${lines.join("\n")}\n`)))).toBe(reason);
});

test("finds the failure reason separately for each process in a node", async () => {
  const lines = [
    "2026-12-23 02:44:00.1  app: Error: no database",
    "2026-12-23 02:44:01.7  serf: ==> Error decoding '/etc/serf/colour.json'",
    "serf:     2026/12/23 02:44:02 [INFO] agent: the end",
    ...Array<string>(50).fill("Wed Dec 23 02:44:05 UTC 2026"),
  ];
  const log = () => container(frame(2, `${lines.join("\n")}\n`));
  expect(await readLastLoggedError(log())).toBe("Error: no database");
  expect(await readLastLoggedError(log(), "serf")).toBe(
    "==> Error decoding '/etc/serf/colour.json'",
  );
});

test("the last lines keep the application's error and frame, but not the frames of Python's libraries", async () => {
  const own = [
    '  File "/app/wsgi.py", line 3, in <module>',
    "    import shop",
    "ImportError: shop",
  ];
  const frame =
    '  File "/usr/lib/python3/dist-packages/gunicorn/arbiter.py", line 1, in run\n    self.stop()\n';
  const log = `${own.join("\n")}\nTraceback (most recent call last):\n${frame.repeat(9)}HaltServer\n`;
  expect(await readLastLines(container(Buffer.from(log)))).toEqual([...own, "HaltServer"]);
});
