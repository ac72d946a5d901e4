/** The protocol between this program and the configurator in `ha`. */
import { mkdtempSync, rmSync } from "node:fs";
import { createConnection, createServer, type Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { callConfigurator } from "../../../../lib/haproxy/client";
import type { Configurator } from "../../../../images/ha/src/configurator";
import type { RollRequest } from "../../../../lib/haproxy/protocol/control";
import { serveRequest } from "../../../../images/ha/src/requests";

const lines: string[] = [];
let reply: (request: { do: string }) => string[];
jest.mock("../../../../lib/haproxy/channel", () => ({
  Channel: {
    take: async () => ({
      async send(request: string, onLine: (line: string) => void) {
        lines.push(request);
        reply(JSON.parse(request) as { do: string }).forEach(onLine);
      },
      keep: () => undefined,
    }),
  },
}));

describe("the configurator", () => {
  const configurator = {
    status: () => Promise.resolve({ live: "global\n" }),
    cluster: () => Promise.reject(new Error("no")),
  } as unknown as Configurator;
  let folder: string;
  let server: Server;
  beforeAll(async () => {
    jest.spyOn(console, "error").mockReturnValue();
    folder = mkdtempSync(join(tmpdir(), "requests-"));
    server = createServer(
      { allowHalfOpen: true },
      (socket) => void serveRequest(socket, configurator),
    );
    await new Promise<void>((resolve) => server.listen(join(folder, "socket"), resolve));
  });
  afterAll(async () => {
    await new Promise((resolve) => server.close(resolve));
    rmSync(folder, { recursive: true });
  });

  async function send(request: string): Promise<unknown> {
    const socket = createConnection(join(folder, "socket"));
    socket.end(request);
    return JSON.parse(await text(socket));
  }

  test("replies with JSON, also if the request fails", async () => {
    const status = { live: "global\n" };
    expect(await send('{"do":"status"}')).toEqual({ done: true, status });
    expect(await send('{"do":"cluster"}')).toEqual({ error: "no" });
  });

  test.each([
    ["GET / HTTP/1.1", "is not valid JSON"],
    ["{}", "does not know the request undefined"],
    ['{"do":"dance"}', 'does not know the request "dance"'],
  ])("refuses the request %s", async (request, message) => {
    expect(await send(request)).toEqual({ error: expect.stringContaining(message) as string });
  });
});

describe("a request to a balancer of an older version", () => {
  /** Replies of the first released version, which ignores unknown requests. */
  const firstVersion: Record<string, string[]> = {
    status: ['{"done":true,"status":{"live":"global\\n","runtime":[]}}'],
    note: ['{"done":true}'],
    roll: ['{"progress":"waiting for s1 (not checked yet)","waitingFor":["s1"]}', '{"done":true}'],
  };
  const note = { do: "note", text: "hello" } as const;
  beforeEach(() => {
    lines.length = 0;
    reply = ({ do: kind }) => firstVersion[kind] ?? [];
  });
  afterEach(() => jest.restoreAllMocks());

  test("understands the replies of the first version", async () => {
    expect(await callConfigurator("ha", note)).toEqual({ done: true });
    expect(lines).toEqual([JSON.stringify(note)]);
    const onProgress = jest.fn();
    const health = { path: "/", status: "200" };
    const roll: RollRequest = {
      do: "roll",
      arrived: [],
      leaving: [],
      health,
      deadlineMs: 1,
      readyMs: 1,
    };
    expect(await callConfigurator("ha", roll, { onProgress })).toEqual({ done: true });
    expect(onProgress).toHaveBeenCalledWith("waiting for s1 (not checked yet)", ["s1"]);
  });
});
