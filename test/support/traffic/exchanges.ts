/**
 * Exchanges between a client and test/support/traffic/plainApp.ts. Each returns what the client and the
 * application saw, so that a direct connection can be compared with one through the balancer.
 */
import { Agent, request, type IncomingMessage, type RequestOptions } from "node:http";
import { connect } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import WebSocket from "ws";
import { eventually, get as getText } from "../lab/observe";

export interface Exchange {
  name: string;
  run: (port: number) => Promise<unknown>;
  /** Set if the result through the balancer differs on purpose: the reason and the expected result. */
  difference?: { reason: string; balanced: object };
}

/** A pause that is long enough to expose an idle timeout of 30 s in the balancer. */
const LONG_MS = 35_000;
const SILENCE_MS = 10_000;

/** Headers that depend on the connection or the time. They are not compared. */
const HOP_HEADERS = ["date", "connection", "keep-alive"];
/** Headers that HAProxy adds for the application. */
const ADDED_HEADERS = ["connection", "x-forwarded-for", "x-sticky-session"];

type Headers = Record<string, string | string[] | undefined>;

function removeStickyCookie(cookies: Headers[string]): string[] {
  return [cookies ?? []].flat().filter((cookie) => !cookie.startsWith("SERVERID="));
}

/** Removes these headers, and the balancer's sticky cookie with the `private` that comes with it. */
function without(headers: Headers, names: string[]): Headers {
  const isMarked = String(headers["set-cookie"]).includes("SERVERID=");
  const caching = String(headers["cache-control"]).replace(/(^|, )private$/, "");
  const entries = Object.entries(
    isMarked ? { ...headers, "cache-control": caching || [] } : headers,
  )
    .filter(([name]) => !names.includes(name))
    .map(([name, value]) => [name, name === "set-cookie" ? removeStickyCookie(value) : value])
    .filter(([, value]) => !Array.isArray(value) || value.length > 0);
  return Object.fromEntries(entries.sort() as [string, Headers[string]][]);
}

interface Call extends RequestOptions {
  /** Parts of the body; a number is a pause in ms. */
  body?: (string | Buffer | number)[];
  trailers?: Record<string, string>;
  /** How long the client waits before it reads the response, in ms. */
  readsAfter?: number;
}

const abbreviate = (text: string) => (text.length > 2000 ? `${text.length} characters` : text);

/** If the body is the application's echo of the request, removes the headers that HAProxy adds. */
function parseEcho(text: string): unknown {
  if (!text.startsWith('{"method"')) return abbreviate(text);
  const echo = JSON.parse(text) as { headers: Headers };
  return { ...echo, headers: without(echo.headers, ADDED_HEADERS) };
}

/** Sends one request with Node.js's HTTP client. */
function call(port: number, path: string, options: Call = {}): Promise<unknown> {
  const { body = [], trailers, readsAfter = 0, headers = {}, ...others } = options;
  return new Promise((resolve) => {
    const interimStatuses: number[] = [];
    const sent = request({
      host: "127.0.0.1",
      port,
      path,
      agent: false,
      headers: { host: "plain.test", ...(headers as Headers) },
      ...others,
    });
    const read = async (response: IncomingMessage) => {
      await delay(readsAfter);
      let text = "";
      response.setEncoding("latin1");
      let isComplete = true;
      try {
        for await (const chunk of response) text += chunk;
      } catch {
        isComplete = false;
      }
      resolve({
        status: response.statusCode,
        reason: response.statusMessage,
        headers: without(response.headers, HOP_HEADERS),
        trailers: response.trailers,
        interimStatuses,
        body: parseEcho(text),
        isComplete,
      });
      // The server can respond before it has received the whole request. The rest is not sent.
      if (!options.agent) sent.destroy();
    };
    sent.on("information", ({ statusCode }) => interimStatuses.push(statusCode));
    sent.on("response", (response) => void read(response));
    sent.on("error", () => resolve("no response"));
    const writeBody = async () => {
      for (const part of body) {
        if (typeof part === "number") await delay(part);
        else sent.write(part);
      }
      if (trailers) sent.addTrailers(trailers);
      sent.end();
    };
    void writeBody();
  });
}

/** Sends a whole upload before it reads the response, as simple clients do. */
function uploadThenRead(port: number): Promise<{ statusLine: string }> {
  // More than the buffers between client and server can hold.
  const body = Buffer.alloc(2 ** 26);
  return new Promise((resolve) => {
    const socket = connect(port, "127.0.0.1").pause();
    const end = (statusLine: string) => resolve({ statusLine });
    socket.on("error", () => end("none")).on("close", () => end("none"));
    socket.write(
      `POST /refuse-slowly HTTP/1.1\r\nhost: plain.test\r\ncontent-length: ${body.length}\r\n\r\n`,
    );
    socket.write(body, () => {
      socket.once("data", (data) => end(data.toString().split("\r\n")[0]));
      socket.resume();
    });
  });
}

/**
 * Sends raw text; a number is a pause in ms. Returns everything that the server sends until it closes the
 * connection or, after the last part, is silent for {@link SILENCE_MS}.
 */
function sendRaw(port: number, ...parts: (string | number)[]): Promise<string> {
  return new Promise((resolve) => {
    let text = "";
    const socket = connect(port, "127.0.0.1");
    const end = () => {
      socket.destroy();
      resolve(
        text
          .replace(
            /^(date|connection|keep-alive|set-cookie: SERVERID|cache-control: private)[^\n]*\n/gim,
            "",
          )
          .replace(/"(x-forwarded-for|x-sticky-session|connection)":"[^"]*",?/g, "")
          // HAProxy splits the body into other chunks.
          .replace(/^[0-9a-f]+\r\n/gim, "")
          .replace(/,\}/g, "}")
          .replace(/^[a-z-]+(?=: )/gim, (name) => name.toLowerCase()),
      );
    };
    let silence: NodeJS.Timeout | undefined;
    socket.setEncoding("latin1").on("data", (chunk: string) => {
      text += chunk;
      silence?.refresh();
    });
    socket.on("close", end).on("error", end);
    const writeParts = async () => {
      for (const part of parts) {
        if (typeof part === "string") socket.write(part, "latin1");
        else await delay(part);
      }
      silence = setTimeout(end, SILENCE_MS);
    };
    void writeParts();
  });
}

const get = (path: string, version = "1.1") =>
  `GET ${path} HTTP/${version}\r\nhost: plain.test\r\n\r\n`;

/** Sends messages through a WebSocket; a number is a pause in ms. Returns the replies and the close code. */
function sendMessages(port: number, ...parts: (string | Buffer | number)[]): Promise<unknown> {
  return new Promise((resolve) => {
    const messages: string[] = [];
    const socket = new WebSocket(`ws://127.0.0.1:${port}/`, ["chat"]);
    socket.on("message", (data: Buffer) => messages.push(abbreviate(data.toString("latin1"))));
    socket.on("pong", () => messages.push("pong"));
    socket.on("error", (error) => resolve(error.message));
    socket.on("close", (code, reason) =>
      resolve({ protocol: socket.protocol, messages, code, reason: reason.toString() }),
    );
    const writeParts = async () => {
      socket.ping();
      for (const part of parts) {
        if (typeof part === "number") await delay(part);
        else socket.send(part);
      }
    };
    socket.on("open", () => void writeParts());
  });
}

/** Sends several requests on one connection, with pauses. */
async function keepAlive(port: number, pauseMs: number, method: string): Promise<unknown[]> {
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  const responses = [];
  for (let i = 0; i < 3; i++) {
    if (i > 0) await delay(pauseMs);
    const body = method === "POST" ? ["x"] : [];
    responses.push(await call(port, `/?n=${i}`, { agent, method, body }));
  }
  agent.destroy();
  return responses;
}

/** Aborts a request. Returns whether this also closed the connection to the application. */
async function abortRequest(port: number, method: string): Promise<unknown> {
  const key = `abort-${port}-${method}`;
  const options = { host: "127.0.0.1", port, path: `/slow?ms=20000&key=${key}`, method };
  const sent = request({ ...options, agent: false }).on("error", () => undefined);
  sent.end();
  await eventually(async () => {
    const { body } = await getText(port, `/count?key=${key}`);
    if (body !== "1") throw new Error(`the application has not received ${method} /slow`);
  });
  sent.destroy();
  return call(port, `/was-aborted?key=${key}`);
}

const httpExchange = (
  name: string,
  path: string,
  { difference, ...options }: Call & Pick<Exchange, "difference"> = {},
): Exchange => ({ name, run: (port) => call(port, path, options), difference });
const rawExchange = (name: string, ...parts: (string | number)[]): Exchange => ({
  name,
  run: (port) => sendRaw(port, ...parts),
});

const methods = ["DELETE", "PATCH", "PUT", "PROPFIND", "REPORT", "M-SEARCH", "OPTIONS"];
const paths = [
  "/a%2Fb/%2e%2e/%00?x=%zz",
  "//a//./b/../c/",
  "/?",
  "/;v=1,2;w?a[]=1&a[]=2&b={c|d}^`",
  `/${"long".repeat(2000)}`,
  "/orders?status=delayed",
];
const statuses = [200, 204, 205, 299, 301, 304, 404, 418, 429, 500, 502, 503, 504, 599];

export const EXCHANGES: Exchange[] = [
  ...methods.map((method) =>
    httpExchange(method, "/", { method, body: ["x"], headers: { "content-length": 1 } }),
  ),
  ...paths.map((path) => httpExchange(`GET ${path.slice(0, 40)}`, path)),
  ...statuses.map((code) =>
    httpExchange(`status ${code}`, `/status?code=${code}&reason=Because+of+it`),
  ),
  httpExchange("HEAD", "/large", { method: "HEAD" }),
  httpExchange("POST /blog/no-delay", "/blog/no-delay", { method: "POST", body: ["x"] }),
  httpExchange("POST without a body", "/", { method: "POST" }),
  httpExchange("a GET with a body", "/", {
    method: "GET",
    headers: { "content-length": 1 },
    body: ["x"],
  }),
  httpExchange("100 headers", "/", {
    headers: Object.fromEntries(Array.from({ length: 100 }, (_, i) => [`x-${i}`, `${i}`])),
  }),
  httpExchange("a cookie of 12 KiB", "/", { headers: { cookie: `a=${"x".repeat(12 * 1024)}` } }),
  httpExchange("unusual headers", "/", {
    headers: { x_under: "1", "x-empty": "", "x-latin": "caf\u00e9", "x-twice": ["1", "2"] },
  }),
  httpExchange("a chunked upload with trailers", "/", {
    method: "POST",
    headers: { trailer: "x-digest" },
    body: ["a", 50, "bc"],
    trailers: { "x-digest": "1" },
  }),
  httpExchange("an upload of 8 MiB", "/", { method: "POST", body: [Buffer.alloc(2 ** 23)] }),
  httpExchange("an upload that pauses", "/", { method: "POST", body: ["a", 12_000, "b"] }),
  httpExchange("a large upload that is refused early", "/refuse", {
    method: "POST",
    headers: { "content-length": 2 ** 23 },
    body: [Buffer.alloc(2 ** 23)],
    difference: {
      reason:
        "The application closes the connection, and its response may be lost. HAProxy reads the response first.",
      balanced: expect.objectContaining({ status: 413, body: "too large" }) as object,
    },
  }),
  {
    name: "a large upload that is refused early, from a client that reads only after it",
    run: uploadThenRead,
    difference: {
      reason: "The application closes the connection. HAProxy takes the rest of the upload.",
      balanced: { statusLine: "HTTP/1.1 413 Payload Too Large" },
    },
  },
  rawExchange(
    "Expect: 100-continue, accepted",
    "POST / HTTP/1.1\r\nhost: plain.test\r\nexpect: 100-continue\r\ncontent-length: 1\r\n\r\n",
    300,
    "x",
  ),
  rawExchange(
    "Expect: 100-continue, refused",
    "POST /refuse HTTP/1.1\r\nhost: plain.test\r\nexpect: 100-continue\r\ncontent-length: 1\r\n\r\n",
  ),
  httpExchange("a response in chunks", "/chunks"),
  httpExchange("a response of 8 MiB, read late", "/large", { readsAfter: 3000 }),
  httpExchange("headers of 12 KiB and two cookies", "/large-headers"),
  httpExchange("trailers", "/trailers", { headers: { te: "trailers" } }),
  httpExchange("early hints", "/hints"),
  httpExchange("a range", "/range", { headers: { range: "bytes=2-5" } }),
  httpExchange("a response that ends with the connection", "/until-close"),
  httpExchange("a slow GET", "/slow?ms=3000"),
  httpExchange("a slow POST", "/slow?ms=3000", { method: "POST", body: ["x"] }),
  httpExchange("a very slow GET", `/slow?ms=${LONG_MS}`),
  httpExchange("server-sent events", `/events?gap=${LONG_MS}`),
  { name: "keep-alive, GETs", run: (port) => keepAlive(port, 100, "GET") },
  { name: "keep-alive, POSTs every 12 s", run: (port) => keepAlive(port, 12_000, "POST") },
  rawExchange("pipelined requests", get("/1") + get("/2") + get("/3")),
  rawExchange("headers that come slowly", "GET / HTTP/1.1\r\nhost: pl", 12_000, "ain.test\r\n\r\n"),
  rawExchange("HTTP/1.0", get("/chunks", "1.0")),
  rawExchange("an absolute URL", get("http://plain.test/a")),
  {
    name: "a broken request",
    run: async (port) => (await sendRaw(port, "GET\r\n\r\n")).slice(0, 12),
  },
  {
    ...rawExchange("a URL with a fragment", get("/a#b")),
    difference: {
      reason: "RFC 9112 forbids a fragment in a request.",
      balanced: expect.stringContaining("400 Bad request") as object,
    },
  },
  {
    name: "a WebSocket",
    run: (port) => sendMessages(port, "hello", Buffer.alloc(2 ** 20), 100, "bye"),
  },
  { name: "an idle WebSocket", run: (port) => sendMessages(port, "a", LONG_MS, "b", 100, "bye") },
  httpExchange("a refused WebSocket", "/refused", {
    headers: {
      connection: "upgrade",
      upgrade: "websocket",
      "sec-websocket-version": "13",
      "sec-websocket-key": "dGhlIHNhbXBsZSBub25jZQ==",
    },
  }),
  rawExchange(
    "another protocol after an upgrade",
    "GET / HTTP/1.1\r\nhost: plain.test\r\nconnection: upgrade\r\nupgrade: echo\r\n\r\n",
    200,
    "any bytes",
  ),
  { name: "a client that aborts a GET", run: (port) => abortRequest(port, "GET") },
  { name: "a client that aborts a POST", run: (port) => abortRequest(port, "POST") },
  httpExchange("a truncated response", "/half-answer"),
  httpExchange("no response", "/no-answer", {
    method: "POST",
    body: ["x"],
    difference: {
      reason: "A proxy returns 502 if a node closes the connection without a response.",
      balanced: expect.objectContaining({ status: 502 }) as object,
    },
  }),
];
