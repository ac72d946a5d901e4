import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { listAccessHints, detectThisComputer } from "./site/access";
import { command, STACK } from "./cli/command";
import { EVERY_KIND } from "./cli/scope";
import { parseIntOption } from "./cli/parseIntOption";
import { sendDuring, type Exchange } from "./live/load";
import type { LiveSnapshot } from "./live/recorder";
import { followLab } from "./site/observe";
import type { Stack } from "./stack/stack";

const FILES: Record<string, [file: string, type: string]> = {
  "/": ["page.html", "text/html"],
  "/page.css": ["page.css", "text/css"],
  "/page.js": ["page.js", "text/javascript"],
};

/** Guards against DNS rebinding: a web site whose host name resolves to this machine must not read the page. */
const ALLOWED_HOST = /^(127\.0\.0\.1|localhost)(:\d+)?$/;

/** The test traffic that the page's button sends: requests per second, and duration. */
const TEST_TRAFFIC_RATE = 20;
const TEST_TRAFFIC_MS = 60_000;

/**
 * Serves the page. `/events` is a stream of server-sent events with one message per snapshot.
 *
 * @param startTraffic starts sending test requests to the site
 */
function createPageServer(browsers: Set<ServerResponse>, startTraffic: () => void) {
  return createServer(({ method, url = "", headers }, response) => {
    const [file, type] = FILES[url] ?? [];
    response.setHeader("content-security-policy", "default-src 'self'; img-src data:");
    // Guards against cross-site request forgery: a form on another web site can post here too.
    const isCrossSite = method === "POST" && headers.origin !== `http://${headers.host}`;
    if (!ALLOWED_HOST.test(headers.host ?? "") || isCrossSite) {
      response.writeHead(403).end();
    } else if (method === "POST") {
      startTraffic();
      response.writeHead(204).end();
    } else if (url === "/events") {
      response.writeHead(200, { "content-type": "text/event-stream" }).flushHeaders();
      response.on("close", () => browsers.delete(response));
      browsers.add(response);
    } else if (file === undefined) {
      response.writeHead(404).end();
    } else {
      response.writeHead(200, { "content-type": `${type}; charset=utf-8` });
      response.end(readFileSync(join(__dirname, "live", file)));
    }
  });
}

/**
 * Serves the page until the signal aborts.
 *
 * @param port 0 for a free one
 * @param onReady receives the URL of the page
 */
export async function serveLive(
  stack: Stack,
  port: number,
  signal: AbortSignal,
  onReady: (url: string) => void,
): Promise<void> {
  const browsers = new Set<ServerResponse>();
  let visits: Exchange[] = [];
  let isSending = false;
  const wait = () => delay(TEST_TRAFFIC_MS, undefined, { signal });
  const sendTraffic = async () => {
    // An update can have changed the addresses since the page was started.
    stack.discardState();
    const { url, httpsUrl = url } = await stack.readAddresses();
    visits = [];
    await sendDuring(httpsUrl, () => TEST_TRAFFIC_RATE, wait, visits);
  };
  const startTraffic = () => {
    if (isSending) return;
    isSending = true;
    void sendTraffic()
      .catch(({ message }: Error) => console.error(`the test traffic has stopped: ${message}`))
      .finally(() => {
        isSending = false;
      });
  };
  const server = createPageServer(browsers, startTraffic).listen(port, "127.0.0.1");
  await once(server, "listening").catch((cause: Error) => {
    throw new Error(`--port: got ${port}, expected a free port (${cause.message})`, { cause });
  });
  onReady(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`);
  const broadcast = (snapshot: LiveSnapshot) => {
    const lost = visits.flatMap((visit) => visit.lost ?? []);
    const sent = { isSending, all: visits.length, lost: lost.length, why: lost.at(-1) };
    const message = `data: ${JSON.stringify({ ...snapshot, visits: sent })}\n\n`;
    // A slow browser skips snapshots. That is harmless, because each snapshot is complete.
    for (const browser of browsers) if (!browser.writableNeedDrain) browser.write(message);
  };
  try {
    await followLab(stack, broadcast, signal);
  } finally {
    server.close();
    server.closeAllConnections();
  }
}

export default command({
  about: "Serves a page that shows the traffic, the nodes and each update.",
  details: "Runs until Ctrl-C.",
  supports: EVERY_KIND,
  touches: [],
  options: {
    port: { value: "PORT", about: "the page's port; by default a free one" },
    stack: STACK,
  },
  async run({ port: portText = "0" }, _operands, { chooser, catchInterruptions }) {
    const port = parseIntOption("port", portText, 0, 65535);
    const stack = await chooser.choose();
    const signal = catchInterruptions(["SIGINT", "SIGTERM"]);
    await serveLive(stack, port, signal, (url) => {
      const access = listAccessHints(url, "127.0.0.1", detectThisComputer());
      console.log([`Site of stack ${stack.name}: ${url}`, ...access].join("\n"));
    });
  },
});
