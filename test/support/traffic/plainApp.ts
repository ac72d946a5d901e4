/**
 * A plain `http.createServer` application with WebSockets. The traffic test compares it directly and
 * through the balancer. It contains no code for the lab.
 */
import { appendFileSync, readFileSync } from "node:fs";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import { setTimeout as delay } from "node:timers/promises";
import { WebSocketServer } from "ws";

type Handler = (
  request: IncomingMessage,
  response: ServerResponse,
  query: URLSearchParams,
) => unknown;

const MIB = 2 ** 20;
/** The file with one line for each request with a key. A list in memory would not survive a crash. */
const LOG = "/tmp/requests";
const aborted = new Set<string>();

async function readLength(request: IncomingMessage): Promise<number> {
  let length = 0;
  for await (const chunk of request) length += (chunk as Buffer).length;
  return length;
}

/** Responds with a description of the request. */
const echo: Handler = async (request, response) => {
  const length = await readLength(request);
  const { method, url, httpVersion, headers, trailers } = request;
  // In chunks, because HAProxy's additional headers change the length.
  response.writeHead(200, { "content-type": "application/json" });
  response.write(JSON.stringify({ method, url, httpVersion, headers, trailers, length }));
  response.end();
};

const routes: Record<string, Handler> = {
  "/health": (_request, response) => response.end("ok"),
  "/count": (_request, response, query) => {
    const lines = readFileSync(LOG, { encoding: "utf8", flag: "a+" }).split("\n");
    response.end(String(lines.filter((line) => line === query.get("key")).length));
  },
  "/was-aborted": async (_request, response, query) => {
    for (let i = 0; i < 200 && !aborted.has(query.get("key")!); i++) await delay(100);
    response.end(String(aborted.has(query.get("key")!)));
  },
  "/slow": async (request, response, query) => {
    response.once("close", () => {
      if (!response.writableFinished) aborted.add(query.get("key")!);
    });
    await delay(Number(query.get("ms")));
    await echo(request, response, query);
  },
  "/status": (_request, response, query) => {
    response.writeHead(Number(query.get("code")), query.get("reason") ?? undefined, {
      location: "/elsewhere?a=1#b",
    });
    response.end();
  },
  "/events": async (_request, response, query) => {
    response.writeHead(200, { "content-type": "text/event-stream" });
    response.write("data: 0\n\n");
    await delay(Number(query.get("gap")));
    response.end("data: 1\n\n");
  },
  "/large": (_request, response) => response.end(Buffer.alloc(8 * MIB, "x")),
  "/chunks": async (_request, response) => {
    for (const text of ["a", "bc", "def"]) {
      response.write(text);
      await delay(50);
    }
    response.end();
  },
  "/large-headers": (_request, response) => {
    response.setHeader("x-large", "x".repeat(12 * 1024));
    response.setHeader("set-cookie", ["a=1; Path=/", "b=2; HttpOnly"]);
    response.end();
  },
  "/trailers": (_request, response) => {
    response.writeHead(200, { trailer: "x-digest" });
    response.write("body");
    response.addTrailers({ "x-digest": "1234" });
    response.end();
  },
  "/hints": (_request, response) => {
    response.writeEarlyHints({ link: "</style.css>; rel=preload" });
    response.end("page");
  },
  "/range": (request, response) => {
    const [, from, to] = /^bytes=(\d+)-(\d+)$/.exec(request.headers.range ?? "") ?? [];
    response.writeHead(206, { "content-range": `bytes ${from}-${to}/10` });
    response.end("0123456789".slice(Number(from), Number(to) + 1));
  },
  "/refuse": (_request, response) => {
    response.writeHead(413, { connection: "close" });
    response.end("too large");
  },
  "/refuse-slowly": async (_request, response) => {
    response.writeHead(413, { connection: "close", "content-length": 9 });
    response.write("too large");
    await delay(200);
    response.end();
  },
  "/until-close": (_request, response) => {
    response.writeHead(200, { connection: "close" });
    response.useChunkedEncodingByDefault = false;
    response.end("until the connection is closed");
  },
  "/half-answer": async (_request, response) => {
    response.writeHead(200, { "content-length": "1000" });
    response.write("only the beginning");
    await delay(500);
    response.destroy();
  },
  "/no-answer": (request) => request.socket.destroy(),
  "/crash": () => process.exit(1),
};

const server = createServer((request, response) => {
  const { pathname, searchParams } = new URL(request.url!, "http://plain.test");
  const key = searchParams.get("key");
  if (key !== null && pathname !== "/count") appendFileSync(LOG, `${key}\n`);
  const handle = routes[pathname] ?? echo;
  void Promise.resolve(handle(request, response, searchParams)).catch(() => response.destroy());
});
server.on("checkContinue", (request: IncomingMessage, response: ServerResponse) => {
  if (request.url === "/refuse") {
    response.writeHead(417, { connection: "close", "content-length": 0 });
    response.end();
    return;
  }
  response.writeContinue();
  void echo(request, response, new URLSearchParams());
});

const sockets = new WebSocketServer({ noServer: true, handleProtocols: () => "chat" });
sockets.on("connection", (socket) => {
  socket.on("error", () => socket.terminate());
  socket.on("message", (data: Buffer, isBinary) => {
    if (data.toString() === "bye") socket.close(4001, "bye");
    else socket.send(data, { binary: isBinary });
  });
});
server.on("upgrade", (request, socket, head) => {
  // A client may reset the connection at any time.
  socket.on("error", () => socket.destroy());
  if (request.url === "/refused") {
    return socket.end("HTTP/1.1 401 Unauthorized\r\ncontent-length: 0\r\n\r\n");
  }
  if (request.headers.upgrade === "echo") {
    socket.write(
      "HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: echo\r\n\r\n",
    );
    // The first bytes can arrive together with the request.
    socket.write(head);
    return socket.pipe(socket);
  }
  sockets.handleUpgrade(request, socket, head, (client) => sockets.emit("connection", client));
});

process.once("SIGTERM", () => server.close(() => process.exit(0)));
server.listen(3000, "0.0.0.0");
