import { createServer } from "node:net";
import { rmSync } from "node:fs";
import { PROXY_PORTS } from "../../../lib/haproxy/ports";
import type { Probe } from "../../../lib/haproxy/protocol/probe";
import type { Visit } from "../../../lib/haproxy/protocol/visit";
import { pageServer } from "./closed";
import { Configurator } from "./configurator";
import { paths } from "./paths";
import { probe } from "./probe";
import { serveRequest } from "./requests";
import { visit } from "./visit";

function serve(): void {
  const configurator = new Configurator();
  pageServer.listen(PROXY_PORTS.closed, "127.0.0.1");
  rmSync(paths.control, { force: true });
  // allowHalfOpen: a client closes its side after the request and then reads the reply.
  createServer({ allowHalfOpen: true }, (socket) => {
    socket.on("error", (error) => console.error(`${paths.control}: ${error.message}`));
    void serveRequest(socket, configurator);
  }).listen(paths.control);
  void configurator.start();
}

const [command, argument] = process.argv.slice(2);
if (command === "probe") {
  void probe(JSON.parse(argument) as Probe).then((code) => process.exit(code));
} else if (command === "visit") {
  const visits = JSON.parse(argument) as Visit[];
  void Promise.all(visits.map(visit)).then((results) => console.log(JSON.stringify(results)));
} else {
  serve();
}
