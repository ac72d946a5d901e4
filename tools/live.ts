import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { build } from "esbuild";
import { listAccessHints, detectThisComputer } from "./site/access";
import { command, STACK } from "./cli/command";
import { EVERY_KIND } from "./cli/scope";
import { parseIntOption } from "./cli/parseIntOption";
import { sendDuring, type Exchange } from "./live/load";
import type { PageMessage } from "./live/pageData";
import type { LiveSnapshot } from "./live/recorder";
import { findLab } from "./site/lab";
import { followLab } from "./site/observe";
import type { Stack } from "./stack/stack";

const PAGE = join(__dirname, "live/page");

/** The page's files, by their paths. */
async function readPage(): Promise<Map<string, { type: string; text: string }>> {
  const read = (file: string) => readFileSync(join(PAGE, file), "utf8");
  const entryPoints = [join(PAGE, "main.ts")];
  const { outputFiles } = await build({
    entryPoints,
    bundle: true,
    write: false,
    target: "es2023",
  });
  return new Map([
    ["/", { type: "text/html", text: read("index.html") }],
    ["/page.css", { type: "text/css", text: read("style.css") }],
    ["/page.js", { type: "text/javascript", text: outputFiles[0].text }],
  ]);
}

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
async function createPageServer(browsers: Set<ServerResponse>, startTraffic: () => void) {
  const files = await readPage();
  return createServer(({ method, url = "", headers }, response) => {
    const [path] = url.split("?");
    const file = files.get(path);
    response.setHeader("content-security-policy", "default-src 'self'; img-src data:");
    // Guards against cross-site request forgery: a form on another web site can post here too.
    const isCrossSite = method === "POST" && headers.origin !== `http://${headers.host}`;
    if (!ALLOWED_HOST.test(headers.host ?? "") || isCrossSite) {
      response.writeHead(403).end();
    } else if (method === "POST" && path === "/visits") {
      startTraffic();
      response.writeHead(204).end();
    } else if (path === "/events") {
      response.writeHead(200, { "content-type": "text/event-stream" }).flushHeaders();
      response.on("close", () => browsers.delete(response));
      browsers.add(response);
    } else if (file === undefined) {
      response.writeHead(404, { "content-type": "text/plain" }).end("The dashboard is at /\n");
    } else {
      response.writeHead(200, { "content-type": `${file.type}; charset=utf-8` });
      response.end(file.text);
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
  // A page for a site that does not exist would be of no use.
  await findLab(stack);
  const browsers = new Set<ServerResponse>();
  let visits: Exchange[] = [];
  let isSending = false;
  let sendError: string | undefined;
  const wait = () => delay(TEST_TRAFFIC_MS, undefined, { signal });
  const sendTraffic = async () => {
    // An update can have changed the addresses since the page was started.
    stack.discardState();
    const { url, httpsUrl = url } = await stack.readAddresses();
    await sendDuring(httpsUrl, () => TEST_TRAFFIC_RATE, wait, visits);
  };
  const startTraffic = () => {
    if (isSending) return;
    isSending = true;
    sendError = undefined;
    visits = [];
    void sendTraffic()
      .catch(({ message }: Error) => {
        sendError = message;
      })
      .finally(() => {
        isSending = false;
      });
  };
  const server = (await createPageServer(browsers, startTraffic)).listen(port, "127.0.0.1");
  await once(server, "listening").catch((cause: Error) => {
    throw new Error(`--port: got ${port}, expected a free port (${cause.message})`, { cause });
  });
  onReady(`http://127.0.0.1:${(server.address() as AddressInfo).port}/`);
  const send = (message: PageMessage) => {
    const event = `data: ${JSON.stringify(message)}\n\n`;
    // A slow browser skips snapshots. That is harmless, because each snapshot is complete.
    for (const browser of browsers) if (!browser.writableNeedDrain) browser.write(event);
  };
  const onSnapshot = (snapshot: LiveSnapshot) => {
    const lost = visits.flatMap((visit) => visit.lost ?? []);
    const why = sendError ?? lost.at(-1);
    send({ ...snapshot, visits: { isSending, sent: visits.length, lost: lost.length, why } });
  };
  const onUnreadable = (unreadable: string) => send({ unreadable });
  try {
    await followLab(stack, { onSnapshot, onUnreadable }, signal);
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
