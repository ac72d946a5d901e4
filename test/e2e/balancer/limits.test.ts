/** The connection and request limits of a public site. Normal use stays below them, and no client can exceed them. */
import { once } from "node:events";
import { connect as connectHttp2, type ClientHttp2Session } from "node:http2";
import { connect as connectPlain, type Socket } from "node:net";
import { setTimeout as delay } from "node:timers/promises";
import { connect, type SecureVersion, type TLSSocket } from "node:tls";
import { readLogs } from "../../../lib/engine/logs";
import { createTestCertificate } from "../../support/data/certificate";
import { engine, LabCheckout } from "../../support/lab/checkout";
import { eventually, portOf } from "../../support/lab/observe";

const NETWORK = "e2e-limits-visitors";
/** The longest allowed pause in an upload. Shorter than the default of a minute, to keep the test fast. */
const UPLOAD_PAUSE_MS = 10_000;

let lab: LabCheckout;
/** Address of the balancer in another network. Its visitors have an address outside the lab's network. */
let address: string;

beforeAll(async () => {
  lab = await LabCheckout.create("e2e-limits");
  await lab.configure("httpsPort", portOf(lab, "nodePorts") + 19);
  await lab.configure("domain", "shop.test");
  await lab.configure("hstsDays", 30);
  await lab.configure("serverTimeout", UPLOAD_PAUSE_MS);
  await lab.configureSecret("tlsCertificate", createTestCertificate());
  await lab.up();
  await removeNetwork();
  const network = await engine.createNetwork({ Name: NETWORK });
  await network.connect({ Container: lab.container("ha").id });
  const { NetworkSettings } = await lab.container("ha").inspect();
  address = NetworkSettings.Networks[NETWORK].IPAddress;
});
afterAll(async () => {
  await lab.remove();
  await removeNetwork();
});

const removeNetwork = () =>
  engine
    .getNetwork(NETWORK)
    .remove()
    .catch(() => undefined);

interface Visit {
  socket: TLSSocket;
  /** The response, or the error. */
  result: string;
}

/** Sends the parts of a request on a new connection, with a pause between them. */
async function send(parts: string[], pauseMs = 0): Promise<Visit> {
  const socket = connect({ host: address, port: 443, rejectUnauthorized: false });
  const result = new Promise<string>((resolve) => {
    socket.once("data", (data: Buffer) => resolve(data.toString()));
    socket
      .on("error", ({ message }: Error) => resolve(message))
      .once("close", () => resolve("closed"));
  });
  for (const [i, part] of parts.entries()) {
    if (i > 0) await delay(pauseMs);
    if (socket.writable) socket.write(part);
  }
  return { socket, result: await result };
}

const visit = (headers = "") => send([`GET / HTTP/1.1\r\nhost: shop.test\r\n${headers}\r\n`]);

/** Opens the site over HTTP, which redirects, and leaves the connection open. */
const connectTo = (host: string) =>
  new Promise<{ socket: Socket; result: string }>((resolve) => {
    const socket = connectPlain(80, host);
    const finish = (result: string) => resolve({ socket, result });
    socket.write("GET / HTTP/1.1\r\nhost: shop.test\r\n\r\n");
    socket.once("data", (data) => finish(data.toString().split(" ")[1]));
    socket.on("error", ({ message }) => finish(message)).once("close", () => finish("closed"));
  });

test.each([
  ["another network", () => address, /ECONNRESET|closed/],
  // Docker's port proxy connects from the gateway for all visitors, so the limit must not apply to it.
  ["the gateway", () => lab.output<string>("balancerAddress"), /308/],
])("visitors from %s can have 1000 connections", async (_, find, oneMore) => {
  const host = await find();
  const visits = await Promise.all(Array.from({ length: 1000 }, () => connectTo(host)));
  expect(new Set(visits.map(({ result }) => result))).toEqual(new Set(["308"]));
  const last = await connectTo(host);
  expect(last.result).toMatch(oneMore);
  for (const { socket } of [...visits, last]) socket.destroy();
  await eventually(async () => expect((await connectTo(host)).result).toBe("308"));
});

test("one address can have 1000 open requests", async () => {
  const sessions: ClientHttp2Session[] = [];
  const statuses: (number | undefined)[] = [];
  for (let i = 0; i < 1010; i++) {
    if (i % 100 === 0) {
      sessions.push(connectHttp2(`https://${address}`, { rejectUnauthorized: false }));
      await once(sessions.at(-1)!, "remoteSettings");
    }
    const headers = { "content-length": 9, "content-type": "application/json" };
    const request = sessions.at(-1)!.request({ ":method": "POST", ...headers });
    request.on("response", (response) => statuses.push(response[":status"])).on("error", () => 0);
    request.write("{");
  }
  await eventually(async () => expect(statuses.length).toBeGreaterThanOrEqual(10));
  expect(statuses).toEqual(Array(10).fill(429));
  for (const session of sessions) session.destroy();
});

test("an upload can pause, but not for longer than the limit", async () => {
  const parts = [
    "POST / HTTP/1.1\r\nhost: shop.test\r\ncontent-type: application/json\r\ncontent-length: 4\r\n\r\n",
    '{"a',
    "}",
  ];
  // The application responds if the upload completes. Otherwise HAProxy responds.
  const [short, long] = await Promise.all([send(parts, 500), send(parts, 2 * UPLOAD_PAUSE_MS)]);
  expect(short.result).toContain("x-backend-ip");
  expect(long.result).toMatch(/^HTTP\/1.1 400 Bad request\r\ncontent-length: 90\r\n/);
});

test("the cookie has the Secure flag", async () => {
  const { result } = await visit();
  expect(result).toMatch(/^set-cookie: SERVERID=.*; Secure\r$/im);
});

test("failed handshakes leave no lines in the log", async () => {
  const since = Date.now() / 1000;
  const socket = connectPlain(443, address);
  socket.write("no handshake\n");
  await once(socket.resume(), "close");
  await visit();
  expect(await readLogs(lab.container("ha"), { since })).toBe("");
});

test("hstsDays sets HSTS", async () => {
  expect((await visit()).result).toMatch(/^strict-transport-security: max-age=2592000\r$/im);
});

test("request headers can have up to 32 kB", async () => {
  // Only the application's responses have the cookie, also if it rejects the request.
  expect((await visit(`x-large: ${"a".repeat(30_000)}\r\n`)).result).toMatch(
    /^HTTP.1.1 431 [^]*SERVERID/,
  );
  expect((await visit(`x-large: ${"a".repeat(33_000)}\r\n`)).result).not.toContain("SERVERID");
});

test.each<[SecureVersion, string]>([
  ["TLSv1.1", "ERR_SSL_TLSV1_ALERT_PROTOCOL_VERSION"],
  ["TLSv1.2", "connected"],
  ["TLSv1.3", "connected"],
])("only current versions of TLS are accepted: %s", async (version, expected) => {
  const protocol = { minVersion: version, maxVersion: version, ciphers: "DEFAULT@SECLEVEL=0" };
  const socket = connect({ host: address, port: 443, rejectUnauthorized: false, ...protocol });
  const result = await once(socket, "secureConnect").then(
    () => "connected",
    ({ code }: NodeJS.ErrnoException) => code,
  );
  socket.destroy();
  expect(result).toBe(expected);
});
