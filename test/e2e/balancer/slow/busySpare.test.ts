/** The spare balancer in front of a node with one worker, which is either busy, or blocked by the new health check. */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { TEMPLATE } from "../../../../lib/haproxy/templateLines";
import { FIXTURE_BASE } from "../../../support/engine/buildCache";
import { LabCheckout } from "../../../support/lab/checkout";
import { configOnDisk, eventually, get, portOf } from "../../../support/lab/observe";
import { REFUSED, tryUp } from "../../../support/lab/spareBalancer";

/** One worker with a long accept queue, as gunicorn has by default. `/slow` takes longer than a health check may. */
const APP = `
import time
from http.server import BaseHTTPRequestHandler, HTTPServer

class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        time.sleep({"/health": 0, "/slow": 4, "/hang": 600}.get(self.path, 0.4))
        self.send_response(200)
        self.end_headers()

class Server(HTTPServer):
    request_queue_size = 2048

Server(("", 3000), Handler).serve_forever()
`;

const RATE_LIMIT = `frontend
  stick-table type ip size 10k expire 10s store http_req_rate(10s)
  http-request track-sc1 src
  http-request deny deny_status 429 if { sc_http_req_rate(1) gt 1000 }
`;

let lab: LabCheckout;
beforeEach(async () => {
  lab = await LabCheckout.create("e2e-busy-spare");
  mkdirSync(join(lab.folder, "busy"));
  const start = 'COPY app.py /\nSTOPSIGNAL SIGKILL\nCMD ["python3", "/app.py"]\n';
  writeFileSync(join(lab.folder, "busy/Dockerfile"), FIXTURE_BASE + start);
  writeFileSync(join(lab.folder, "busy/app.py"), APP);
  const settings = { app: "busy", healthPath: "/health", healthTimeout: 3, readyTimeout: 30 };
  for (const [key, value] of Object.entries(settings)) await lab.configure(key, value);
  await lab.scale(1);
});
afterEach(() => lab.remove());

test("a rate limit is deployed although the only node becomes busy during the check", async () => {
  writeFileSync(join(lab.folder, "rules.cfg"), RATE_LIMIT);
  await lab.configure("haproxyLines", "rules.cfg");
  let isUpdating = true;
  const update = tryUp(lab).finally(() => (isUpdating = false));
  await eventually(() => lab.container("ha-spare").inspect());
  async function visit(): Promise<void> {
    while (isUpdating) expect((await get(portOf(lab, "httpPort"))).status).toBe(200);
  }
  await Promise.all(Array.from({ length: 20 }, visit));

  const { output } = await update;
  expect(output).toContain("deployed anyway, because s1 is too busy");
  expect(await configOnDisk(lab)).toContain("sc_http_req_rate");
  expect(output).toMatch(/may only be busy[^]*The new haproxy\.cfg is applied/);
  expect(output).not.toMatch(/restart its container|needs longer to start/);
});

test.each(["/slow", "/hang"])(
  "a check of %s, which blocks the worker, is refused",
  async (path) => {
    lab.edit(TEMPLATE, "{{health.path}}", path);
    expect((await tryUp(lab)).output).toMatch(REFUSED);
    expect(await configOnDisk(lab)).not.toContain(`uri ${path}`);
  },
);

test("a node that stalls during the check only delays it", async () => {
  writeFileSync(join(lab.folder, "rules.cfg"), RATE_LIMIT);
  await lab.configure("haproxyLines", "rules.cfg");
  await lab.configure("readyTimeout", 60);
  const update = lab.up();
  await eventually(() => lab.container("ha-spare").inspect());
  await lab.container("s1").pause();
  // The stall lasts until the first spare balancer has given up.
  await eventually(() => expect(lab.container("ha-spare").inspect()).rejects.toThrow());
  await lab.container("s1").unpause();
  expect(await update).not.toContain("deployed anyway");
  expect(await configOnDisk(lab)).toContain("sc_http_req_rate");
});
