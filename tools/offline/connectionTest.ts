/**
 * Pulumi tests the connection to a language host with a request whose path is empty, and treats a reset of that stream
 * as success. Newer versions of Node.js close the whole connection instead, and Pulumi then retries the test for 10 s.
 */
import { once } from "node:events";
import { connect, createServer, type AddressInfo } from "node:net";

/** The HTTP/2 frames GOAWAY and RST_STREAM, each for the first stream and with the code PROTOCOL_ERROR. */
const CLOSE_CONNECTION = Buffer.from("0000080700000000000000000100000001", "hex");
const RESET_STREAM = Buffer.from("00000403000000000100000001", "hex");

/** Forwards connections to a gRPC server on 127.0.0.1, and adds the reset. @returns the port for Pulumi */
export async function passConnectionTest(serverPort: number): Promise<number> {
  const proxy = createServer({ noDelay: true }, (client) => {
    const server = connect({ host: "127.0.0.1", port: serverPort, noDelay: true });
    client.on("error", () => server.destroy()).pipe(server);
    server.on("error", () => client.destroy()).on("end", () => client.end());
    server.on("data", (frames: Buffer) => {
      const isRefusal = frames.includes(CLOSE_CONNECTION);
      client.write(isRefusal ? Buffer.concat([frames, RESET_STREAM]) : frames);
    });
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  return (proxy.address() as AddressInfo).port;
}
