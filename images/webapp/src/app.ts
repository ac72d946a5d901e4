import { randomBytes } from "node:crypto";
import type { Socket } from "node:net";
import cookie from "@fastify/cookie";
import Fastify, { type FastifyInstance } from "fastify";
import { PAGE } from "./page";

/** How a node identifies itself in each response. */
export interface Identity {
  /** Host name of the container. */
  host: string;
  /** The node's tag, from the environment variable TAG. */
  tag: string;
  /** The node's own IPv4 address. */
  ip: string;
}

/** Schema for the body of POST /delay. The delay is in ms. */
const DELAY = {
  type: "object",
  required: ["delay"],
  properties: { delay: { type: "integer", minimum: 0, maximum: 60_000 } },
};
/** During shutdown, how long to wait for the first data on a connection. */
const SILENCE_MS = 500;
const SESSION_COOKIE = "NODESESSID";
const SESSION_SECONDS = 30 * 60;

/**
 * Makes close() return as soon as the open requests are finished. By itself, close() closes only the connections that
 * are idle at that moment. Connections with an open request would stay open after the response. HAProxy and browsers
 * also open connections in advance, and these would stay open for a minute.
 */
function closeSoon(app: FastifyInstance): void {
  const connections = new Set<Socket>();
  app.server.on("connection", (socket: Socket) => {
    connections.add(socket);
    socket.once("close", () => connections.delete(socket));
  });
  app.addHook("preClose", (done) => {
    const closeSilent = () => {
      for (const socket of connections) if (socket.bytesRead === 0) socket.destroy();
    };
    setTimeout(closeSilent, SILENCE_MS).unref();
    done();
  });
  app.addHook("onSend", async (_request, reply) => {
    if (!app.server.listening) reply.header("connection", "close");
  });
}

/**
 * Creates the lab's web application. It does not listen yet.
 *
 * @param delayMs delay of each response, until POST /delay changes it
 */
export function createApp(identity: Identity, delayMs = 0): FastifyInstance {
  const app = Fastify({
    exposeHeadRoutes: false,
    forceCloseConnections: "idle",
    // During shutdown, requests on open connections still get their normal response instead of a 503.
    return503OnClosing: false,
  });

  app.addHook("onSend", async (_request, reply) => {
    reply.header("x-backend-ip", identity.ip);
  });
  closeSoon(app);

  // HAProxy's health check. It is not delayed, so a slow node (POST /delay) stays in rotation.
  app.get("/health", () => ({ status: "ok" }));

  app.post<{ Body: { delay: number } }>("/delay", { schema: { body: DELAY } }, (request, reply) => {
    // HAProxy adds this header.
    if (request.headers["x-forwarded-for"] !== undefined) {
      const message =
        "POST /delay slows this node down for all clients: send it to the node's own port";
      return reply.code(403).send({ statusCode: 403, error: "Forbidden", message });
    }
    delayMs = request.body.delay;
    return request.body;
  });

  const answerLate = async () => {
    if (delayMs > 0) await new Promise((resolve) => setTimeout(resolve, delayMs));
  };

  // A HEAD request is a probe, not a visit, so it gets no session.
  app.head("/", { onRequest: answerLate }, (_request, reply) => reply.send());

  // The cookie contains the session. The signature makes each node accept only its own sessions.
  app.register(cookie, { secret: randomBytes(32).toString("base64") });

  app.get("/", { onRequest: answerLate }, (request, reply) => {
    reply.header("vary", "accept");
    // Browsers ask for HTML explicitly. Programs such as curl accept anything and get JSON.
    if (request.headers.accept?.includes("text/html")) {
      return reply.type("text/html; charset=utf-8").send(PAGE);
    }
    const { value: session } = request.unsignCookie(request.cookies[SESSION_COOKIE] ?? "");
    const [id, views] = session?.split(".") ?? [randomBytes(24).toString("base64url"), 0];
    const sessionViews = Number(views) + 1;
    const options = { signed: true, httpOnly: true, sameSite: "lax", path: "/" } as const;
    reply.setCookie(SESSION_COOKIE, `${id}.${sessionViews}`, {
      ...options,
      maxAge: SESSION_SECONDS,
    });
    const { host, ip, tag } = identity;
    return { hello: "world", ip, host, tag, sessionViews, id };
  });

  return app;
}
