import { createServer } from "node:http";
import process from "node:process";

const server = createServer((_, response) => response.end("v1")).listen(3000);
process.on("SIGTERM", () => server.close());
