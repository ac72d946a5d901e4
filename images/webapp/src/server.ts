import { lookup } from "node:dns/promises";
import { hostname } from "node:os";
import { createApp } from "./app";

async function serve(): Promise<void> {
  const host = hostname();
  const tag = process.env.TAG ?? host;
  const delayMs = Number(process.env.DELAY_MS ?? 0);
  // On a Swarm, the container also has other networks. The host name's address is in the lab's network.
  const { address: ip } = await lookup(host, 4);
  const app = createApp({ host, tag, ip }, delayMs);

  // A POST is logged on arrival, because it can take effect even if its response is lost.
  app.addHook("onRequest", (request, _reply, done) => {
    if (request.method === "POST") console.log(`${request.method} ${request.url} received`);
    done();
  });

  app.addHook("onResponse", (request, reply, done) => {
    if (request.url !== "/health") {
      const took = reply.elapsedTime.toFixed(1);
      console.log(`${request.method} ${request.url} ${reply.statusCode} ${took} ms`);
    }
    done();
  });

  // Requests in flight finish before the process exits; new requests go to another node.
  process.once("SIGTERM", () => {
    console.log("stopping");
    void app.close().then(() => process.exit(0));
  });

  const port = Number(process.env.PORT ?? 3000);
  await app.listen({ host: "0.0.0.0", port });
  console.log(`${tag} listens on port ${port}`);
}

serve().catch((error: unknown) => {
  console.error(error);
  process.exit(1);
});
