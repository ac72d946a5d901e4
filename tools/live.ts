import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { describeAccess, describeThisComputer } from "./site/access";
import { command, STACK } from "./cli/command";
import { EVERY_KIND } from "./cli/scope";
import { readWhole } from "./cli/parseIntOption";
import { sendDuring, type Exchange } from "./live/load";
import type { Picture } from "./live/recorder";
import { followLab } from "./site/observe";
import { chooseStack } from "./stack/stack";
import { readAddresses } from "./stack/state";

const FILES: Record<string, [file: string, type: string]> = {
  "/": ["page.html", "text/html"],
  "/page.css": ["page.css", "text/css"],
  "/page.js": ["page.js", "text/javascript"],
};

/** A web site may use a host name of its own that leads to this machine. It must not read the page. */
const HOST = /^(127\.0\.0\.1|localhost)(:\d+)?$/;

/** What the page's button sends: requests per second, for so long. */
const RATE = 20;
const SENDS_FOR_MS = 60_000;

/** Serves the page. `/events` is a stream with a message for each picture. @param visit sends requests to the site */
function createPageServer(browsers: Set<ServerResponse>, visit: () => unknown) {
  return createServer(({ method, url = "", headers }, response) => {
    const [file, type] = FILES[url] ?? [];
    response.setHeader("content-security-policy", "default-src 'self'; img-src data:");
    // A form of another web site may lead here too.
    const isForeign = method === "POST" && headers.origin !== `http://${headers.host}`;
    if (!HOST.test(headers.host ?? "") || isForeign) response.writeHead(403).end();
    else if (method === "POST") {
      visit();
      response.writeHead(204).end();
    } else if (url === "/events") {
      response.writeHead(200, { "content-type": "text/event-stream" }).flushHeaders();
      browsers.add(response.on("close", () => browsers.delete(response)));
    } else if (file === undefined) response.writeHead(404).end();
    else {
      response.writeHead(200, { "content-type": `${type}; charset=utf-8` });
      response.end(readFileSync(join(__dirname, "live", file)));
    }
  });
}

/**
 * Serves the page until the signal aborts.
 *
 * @param port 0 for a free one
 * @param onReady gets the address of the page
 */
export async function serveLive(
  stack: string,
  port: number,
  signal: AbortSignal,
  onReady: (url: string) => void,
): Promise<void> {
  const browsers = new Set<ServerResponse>();
  let visits = [] as Exchange[];
  let sending = undefined as Promise<unknown> | undefined;
  const wait = () => delay(SENDS_FOR_MS, undefined, { signal });
  const visit = () =>
    (sending ??= readAddresses(stack)
      .then(({ url, httpsUrl = url }) => sendDuring(httpsUrl, () => RATE, wait, (visits = [])))
      .catch(() => undefined)
      .finally(() => (sending = undefined)));
  const server = createPageServer(browsers, visit).listen(port, "127.0.0.1");
  await once(server, "listening").catch((cause: Error) => {
    throw new Error(`--port: got ${port}, expected a free port (${cause.message})`, { cause });
  });
  onReady(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`);
  const send = (picture: Picture) => {
    const lost = visits.flatMap((visit) => visit.lost ?? []);
    const sent = { isSending: !!sending, all: visits.length, lost: lost.length, why: lost.at(-1) };
    const message = `data: ${JSON.stringify({ ...picture, visits: sent })}\n\n`;
    // A slow browser misses pictures; each one is complete.
    for (const browser of browsers) if (!browser.writableNeedDrain) browser.write(message);
  };
  try {
    await followLab(stack, send, signal);
  } finally {
    server.close();
    server.closeAllConnections();
  }
}

export default command({
  about: "Serves a page that shows the traffic, the nodes and each update.",
  details: "Ctrl-C ends it.",
  supports: EVERY_KIND,
  touches: [],
  options: {
    port: { value: "PORT", about: "the page's port; without it, a free one" },
    stack: STACK,
  },
  async run({ port: asked = "0", stack: name }) {
    const port = readWhole("port", asked, 0, 65535);
    const stack = chooseStack(name);
    const end = new AbortController();
    for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => end.abort());
    await serveLive(stack, port, end.signal, (url) => {
      const access = describeAccess(url, "127.0.0.1", describeThisComputer());
      console.log([`Site of stack ${stack}: ${url}`, ...access].join("\n"));
    });
  },
});
