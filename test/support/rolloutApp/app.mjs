// The application of the rollout tests. It exits at once on SIGTERM, so only draining can save its open requests.
import { Buffer } from "node:buffer";
import { once } from "node:events";
import { existsSync, readFileSync, rmSync } from "node:fs";
import { readFile } from "node:fs/promises";
import http from "node:http";
import http2 from "node:http2";
import { hostname } from "node:os";
import process from "node:process";
import { setTimeout as delay } from "node:timers/promises";
import { URL } from "node:url";

const { CALLS, FAULT, HOME_MS = "0", START_MS = "0", VERSION } = process.env;
const RESPONSE_MS = 20;

let isStopping = false;
process.on("SIGTERM", async () => {
  isStopping = true;
  await waitWhileHeld(`stop ${VERSION}`);
  process.exit();
});
if (FAULT === "crashes") process.exit(1);

/** What /checkout does wrong, by the value of FAULT. */
const CHECKOUT_FAULTS = {
  fails: (response) => response.writeHead(500).end(),
  hangs: () => undefined,
  resets: (response) => response.destroy(),
  async truncates(response) {
    response.writeHead(200, { "content-length": 100 }).write("half");
    await delay(RESPONSE_MS);
    response.destroy();
  },
};

// A restart heals the node.
rmSync("/tmp/status", { force: true });
/** A test sets the status of /health with this file. */
const readStatus = () => (existsSync("/tmp/status") ? Number(readFileSync("/tmp/status")) : 200);

/** A test keeps a phase of a rollout open by writing "requests", or a node or "stop" and its version, into this file. */
async function waitWhileHeld(what) {
  const readHeld = () => readFile("/outside/held", "utf8").catch(() => "");
  while ((await readHeld()) === what) await delay(100);
}

async function callService() {
  const [response] = await once(http.get(`http://${CALLS}:8000/`, { agent: false }), "response");
  return response.resume().statusCode;
}

/** When the health checks arrived. */
const checkTimes = [];

/** Like a cold server with one worker, the page /queue needs a while for its first request, and all others wait. */
let warmedUp;

let listeningSince;

const PAGES = {
  async "/queue"(response, seconds) {
    warmedUp ??= delay(1000 * seconds);
    await warmedUp;
    response.end(VERSION);
  },
  "/listening-since": (response) => response.end(String(listeningSince)),
  "/crash": () => process.exit(1),
  async "/"(response) {
    await delay(Number(HOME_MS));
    if (CALLS) response.statusCode = await callService().catch(() => 500);
    response.end(VERSION);
  },
  [`/${VERSION}.js`]: (response) => response.end(),
  "/checks": (response) => response.end(JSON.stringify(checkTimes)),
  "/stopping": (response) => response.end(String(isStopping)),
  "/health": (response) => response.writeHead(readStatus()).end(),
  // Like the only worker of a synchronous server, the process handles nothing else meanwhile.
  "/export"(response) {
    const never = new Int32Array(new SharedArrayBuffer(4));
    while (!existsSync("/tmp/exported")) Atomics.wait(never, 0, 0, 100);
    response.end(VERSION);
  },
  "/checkout"(response) {
    if (FAULT in CHECKOUT_FAULTS) return CHECKOUT_FAULTS[FAULT](response);
    // This file simulates a database outage.
    response.writeHead(existsSync("/outside/outage") ? 500 : 200).end(VERSION);
  },
  "/always-broken": (response) => response.writeHead(500).end(),
  async "/slow"(response, seconds) {
    await delay(1000 * seconds);
    response.end(VERSION);
  },
  // The balancer takes the response for an event stream only if the request is a GET.
  async "/held"(response) {
    response.writeHead(200, { "content-type": "text/event-stream" }).write("held");
    await waitWhileHeld("requests");
    response.end();
  },
  "/upload": (response, _seconds, received) => response.end(String(received)),
  async "/download"(response, seconds) {
    response.writeHead(200, { "content-length": 100_000 * seconds });
    for (let sent = 0; sent < seconds; sent++) {
      await delay(1000);
      response.write(Buffer.alloc(100_000));
    }
    response.end();
  },
  // The stream stays open unless the request gives a duration.
  async "/events"(response, seconds) {
    response.writeHead(200, { "content-type": "text/event-stream" }).write("data: first\n\n");
    if (seconds === 0) return;
    await delay(1000 * seconds);
    response.end("data: last\n\n");
  },
};

async function respond(request, response) {
  const { pathname, searchParams } = new URL(request.url, "http://app.test");
  if (request.headers["user-agent"] === "health-check") checkTimes.push(Date.now());
  if (pathname === "/crash") process.stdout.write(`${request.url}\n`);
  let received = 0;
  for await (const chunk of request) received += chunk.length;
  await delay(RESPONSE_MS);
  const page = FAULT === "missing" ? undefined : PAGES[pathname];
  if (FAULT === "unhealthy") response.writeHead(500).end();
  else if (page) await page(response, Number(searchParams.get("seconds")), received);
  else response.writeHead(404).end();
}

const server = (FAULT === "http2" ? http2 : http).createServer((request, response) => {
  respond(request, response).catch(() => response.destroy());
});
server.on("upgrade", (_request, socket) => {
  socket.on("error", () => socket.destroy()).resume();
  socket.write(
    "HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n",
  );
});
server.on("listening", () => (listeningSince = Date.now()));
await waitWhileHeld(`${hostname()} ${VERSION}`);
await delay(Number(START_MS));
server.listen(8000, process.env.LISTEN_ON === "hostname" ? hostname() : "0.0.0.0");
