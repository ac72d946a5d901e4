import { spawn } from "node:child_process";
import { once } from "node:events";
import { connect } from "node:net";

const PREFACE = Buffer.from("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n");
const SETTINGS = Buffer.from("000000040000000000", "hex");
/** HEADERS of stream 1: a POST with an empty path. */
const EMPTY_PATH = Buffer.from("00000701040000000183860400010161", "hex");
/** The beginning of RST_STREAM for stream 1. */
const RESET = "000004030000000001";

test("the language host resets the stream of Pulumi's connection test, so that Pulumi does not repeat it for 10 s", async () => {
  const args = ["--require", "./typescript.cjs", "tools/offline/languageHost.ts", "127.0.0.1:1"];
  const host = spawn(process.execPath, args);
  try {
    const socket = connect(Number(String(await once(host.stdout, "data"))), "127.0.0.1");
    socket.setTimeout(30_000, () => socket.destroy());
    socket.write(Buffer.concat([PREFACE, SETTINGS, EMPTY_PATH]));
    let received = "";
    for await (const frames of socket.setEncoding("hex")) {
      received += frames as string;
      if (received.includes(RESET)) break;
    }
    expect(received).toContain(RESET);
  } finally {
    host.kill();
  }
});
