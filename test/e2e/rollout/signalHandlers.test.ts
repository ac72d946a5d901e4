/** The SIGTERM handlers in docs/updates.md, each in a complete program. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { readLogs } from "../../../lib/engine/logs";
import { FIXTURE_BASE } from "../../support/engine/buildCache";
import { engine } from "../../support/lab/checkout";
import { eventually, get } from "../../support/lab/observe";

const IMAGE = "e2e-signal-handlers";

/** Each program logs a request for /slow, and responds 3 s later. */
const PROGRAMS = {
  js: {
    command: ["node", "-e"],
    text: `const server = require("http").createServer(({ url }, response) => {
  console.log(url);
  setTimeout(() => response.end("done"), url === "/slow" ? 3000 : 0);
}).listen(8000);
`,
  },
  python: {
    command: ["python3", "-u", "-c"],
    text: `import signal, threading, time
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        print(self.path)
        time.sleep(3 if self.path == "/slow" else 0)
        self.send_response(200)
        self.end_headers()
        self.wfile.write(b"done")
server = ThreadingHTTPServer(("", 8000), Handler)
`,
  },
};

beforeAll(() =>
  execFileSync("docker", ["build", "--quiet", "--tag", IMAGE, "-"], { input: FIXTURE_BASE }),
);

test.each(Object.entries(PROGRAMS))(
  "the %s handler finishes an open request, and exits",
  async (language, { command, text }) => {
    const [, handler] = new RegExp(`^\`\`\`${language}\n([^]*?)^\`\`\``, "m").exec(
      readFileSync("docs/updates.md", "utf8"),
    )!;
    const container = await engine.createContainer({
      Image: IMAGE,
      Cmd: [...command, text + handler],
      ExposedPorts: { "8000/tcp": {} },
      HostConfig: { PortBindings: { "8000/tcp": [{ HostIp: "127.0.0.1" }] } },
    });
    try {
      await container.start();
      const port = Number(
        (await container.inspect()).NetworkSettings.Ports["8000/tcp"][0].HostPort,
      );
      await eventually(() => get(port));
      const slow = get(port, "/slow");
      await eventually(async () => expect(await readLogs(container)).toContain("/slow"));
      const [response] = await Promise.all([slow, container.stop()]);
      expect(response).toEqual({ status: 200, body: "done" });
      expect((await container.inspect()).State.ExitCode).toBe(0);
    } finally {
      await container.remove({ force: true });
    }
  },
);
