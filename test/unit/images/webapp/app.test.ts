import { once } from "node:events";
import { connect, type AddressInfo, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { createApp } from "../../../../images/webapp/src/app";
import { hueOf } from "../../../../images/webapp/src/page";

const app = createApp({ host: "s1", tag: "s1", ip: "10.0.0.1" });
let url: string;
beforeAll(async () => (url = await app.listen({ host: "127.0.0.1", port: 0 })));
afterAll(() => app.close());

interface Body {
  id: string;
}

/** Sends `GET /`. Returns the response, its JSON and its cookie. */
async function visit(cookie = "") {
  const response = await fetch(url, { headers: { cookie } });
  const json = (await response.json()) as Body;
  return { response, json, cookie: response.headers.get("set-cookie")?.split(";")[0] };
}

const setDelay = (body: string, type = "application/json") =>
  fetch(`${url}/delay`, { method: "POST", headers: { "content-type": type }, body });

test("GET / returns the name of the node, and counts the views of a session", async () => {
  const first = await visit();
  const second = await visit(first.cookie);
  const { id } = first.json;
  const json = { hello: "world", ip: "10.0.0.1", host: "s1", tag: "s1", id };
  expect(first.json).toEqual({ ...json, sessionViews: 1 });
  expect(second.json).toEqual({ ...json, sessionViews: 2 });
  expect(first.cookie).toMatch(/^NODESESSID=/);
  expect(first.response.headers.get("x-backend-ip")).toBe("10.0.0.1");
});

const CHROMIUM =
  "text/html,application/xhtml+xml,application/xml;q=0.9,image/avif,image/webp,*/*;q=0.8";

test("a program gets exactly this JSON, with the header Vary: accept", async () => {
  const response = await fetch(url, { headers: { accept: "*/*" } });
  const body = await response.text();
  const { id } = JSON.parse(body) as Body;
  expect(body).toBe(
    `{"hello":"world","ip":"10.0.0.1","host":"s1","tag":"s1","sessionViews":1,"id":"${id}"}`,
  );
  expect(response.headers.get("content-type")).toBe("application/json; charset=utf-8");
  expect(response.headers.get("vary")).toBe("accept");
});

test("a browser gets a page", async () => {
  const { headers, status } = await fetch(url, { headers: { accept: CHROMIUM } });
  expect(status).toBe(200);
  expect(headers.get("content-type")).toBe("text/html; charset=utf-8");
  expect(headers.get("vary")).toBe("accept");
});

test("a node's colour depends only on its name, and successive nodes differ clearly", () => {
  const hues = ["s1", "s2", "s3", "s1"].map(hueOf);
  expect(hues).toEqual([353, 130, 268, 353]);
});

test("each client has its own session", async () => {
  const one = await visit();
  const two = await visit();
  expect(one.json.id).not.toBe(two.json.id);
});

test("a node does not continue the session of another node", async () => {
  const { json, cookie } = await visit();
  const other = createApp({ host: "s2", tag: "s2", ip: "10.0.0.2" });
  const { body } = await other.inject({ url: "/", headers: { cookie } });
  expect(JSON.parse(body)).toMatchObject({ sessionViews: 1 });
  expect(body).not.toContain(json.id);
  await other.close();
});

test("an unknown session id from a client is not used", async () => {
  const { json } = await visit("NODESESSID=chosen");
  expect(json).toMatchObject({ sessionViews: 1 });
  expect(json.id).not.toBe("chosen");
});

test.each([
  ["GET", "/health", '{"status":"ok"}'],
  ["HEAD", "/", ""],
])("%s %s returns 200 and creates no session", async (method, path, body) => {
  const response = await fetch(url + path, { method });
  expect(response.status).toBe(200);
  expect(await response.text()).toBe(body);
  expect(response.headers.get("set-cookie")).toBeNull();
});

test.each([
  ["{}", "body must have required property 'delay'"],
  ["[]", "body must be object"],
  ['{"delay":-1}', "body/delay must be >= 0"],
  ['{"delay":60001}', "body/delay must be <= 60000"],
  ['{"delay":1.5}', "body/delay must be integer"],
])("POST /delay refuses %s", async (body, message) => {
  const response = await setDelay(body);
  expect(response.status).toBe(400);
  expect(await response.json()).toMatchObject({ error: "Bad Request", message });
});

test("POST /delay refuses invalid JSON", async () => {
  const response = await setDelay("slow");
  expect(response.status).toBe(400);
  expect(await response.json()).toMatchObject({
    message: "Body is not valid JSON but content-type is set to 'application/json'",
  });
});

test("POST /delay refuses other content types than JSON", async () => {
  expect((await setDelay("delay=5", "application/x-www-form-urlencoded")).status).toBe(415);
});

test("POST /delay delays later responses, but not the health check", async () => {
  const set = await setDelay('{"delay":200}');
  expect(await set.json()).toEqual({ delay: 200 });
  const started = performance.now();
  await fetch(url);
  // Timers may fire a millisecond early.
  expect(performance.now() - started).toBeGreaterThanOrEqual(199);

  await setDelay('{"delay":60000}');
  const health = await fetch(`${url}/health`, { signal: AbortSignal.timeout(59_000) });
  expect(health.status).toBe(200);
  await setDelay('{"delay":0}');
});

// Whether a connection without any data survives depends on the version of Node.js, so traffic.test.ts tests that in the image.
test("while the application stops, it still serves a request that has begun to arrive", async () => {
  const stopping = createApp({ host: "s1", tag: "s1", ip: "10.0.0.1" });
  await stopping.listen({ host: "127.0.0.1", port: 0 });
  const accepted = once(stopping.server, "connection");
  const client = connect((stopping.server.address() as AddressInfo).port, "127.0.0.1");
  client.write("GET / HTTP/1.1\r\n");
  const [socket] = (await accepted) as [Socket];
  while (socket.bytesRead === 0) await new Promise(setImmediate);
  const closed = stopping.close();
  while (stopping.server.listening) await new Promise(setImmediate);
  client.write("Host: s1\r\n\r\n");
  const response = await text(client);
  expect(response).toMatch(/^HTTP\/1.1 200 OK\r\n/);
  expect(response).toMatch(/^connection: close\r$/im);
  await closed;
});

test("when the application stops, it does not wait for silent or keep-alive connections", async () => {
  const stopping = createApp({ host: "s1", tag: "s1", ip: "10.0.0.1" });
  const address = await stopping.listen({ host: "127.0.0.1", port: 0 });
  const body = JSON.stringify({ delay: 100 });
  const headers = { "content-type": "application/json" };
  await fetch(`${address}/delay`, { method: "POST", headers, body });
  const { port } = stopping.server.address() as AddressInfo;
  const silent = connect(port, "127.0.0.1");
  const busy = connect(port, "127.0.0.1");
  const received = new Promise((resolve) => stopping.server.once("request", resolve));
  busy.write("GET / HTTP/1.1\r\nHost: s1\r\n\r\n");
  await received;
  // By default, Fastify would keep both connections open for longer than the time limit of a test.
  const [response, silentResponse] = await Promise.all([
    text(busy),
    text(silent),
    stopping.close(),
  ]);
  expect(response).toMatch(/^HTTP\/1.1 200 OK\r\n/);
  expect(response).toMatch(/^connection: close\r$/im);
  expect(silentResponse).toBe("");
});
