/** What students and teachers add to the template. Sticky sessions, `close` and a rollout have to survive each addition. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { TEMPLATE } from "../../../../lib/haproxy/templateLines";
import { LabCheckout } from "../../../support/lab/checkout";
import { APP_FILE, readGreetings, setGreeting } from "../../../support/lab/greeting";
import { portOf } from "../../../support/lab/observe";
import { tryUp } from "../../../support/lab/spareBalancer";
import { sendDuring } from "../../../../tools/live/load";
import { underFewVisitors } from "../../../support/traffic/fewVisitors";

const PLACES = {
  frontend: /^ {2}default_backend nodes\n/m,
  backend: /^ {2}balance roundrobin\n/m,
  belowServers: /guid \{\{name\}\}\n\{\{\/each\}\}\n/,
  sections: /YOUR SECTIONS GO HERE.*\n/,
};

type Lines = Partial<Record<keyof typeof PLACES, string>>;

interface Addition {
  lines: Lines;
  /** A request that shows the addition, and what its status, headers and body match. */
  path: string;
  shows: RegExp;
}

const respond = (text: string) =>
  `  http-request return status 200 content-type text/plain string ${text}`;

const ADDITIONS: Record<string, Addition> = {
  "a second backend below the servers": {
    lines: {
      frontend: "  use_backend api if { path_beg /api }",
      belowServers: `backend api\n${respond("api")}`,
    },
    path: "/api",
    shows: /^200 [^]*api$/,
  },
  "a second backend directly below default_backend": {
    lines: {
      frontend: `  use_backend docs if { path_beg /docs }\nbackend docs\n${respond("docs")}`,
    },
    path: "/docs",
    shows: /^200 [^]*docs$/,
  },
  "a page that the frontend returns": {
    lines: { frontend: `${respond("pong")} if { path /ping }` },
    path: "/ping",
    shows: /^200 [^]*pong$/,
  },
  "a redirect": {
    lines: { frontend: "  redirect location / code 301 if { path /old }" },
    path: "/old",
    shows: /^301 [^]*location,\//,
  },
  "a rate limit with its own table": {
    lines: {
      frontend:
        "  http-request track-sc1 src table limits if { path /login }\n" +
        "  http-request deny deny_status 429 if { sc_http_req_rate(1) gt 0 }",
      sections: "backend limits\n  stick-table type ip size 1k expire 10s store http_req_rate(10s)",
    },
    path: "/login",
    shows: /^429 /,
  },
  "a password for one path": {
    lines: {
      frontend: "  http-request auth realm class if { path_beg /grades } !{ http_auth(class) }",
      sections: "userlist class\n  user teacher insecure-password chalk",
    },
    path: "/grades",
    shows: /^401 [^]*realm="class"/,
  },
  "a header with the node's name, and compression": {
    lines: {
      backend: "  http-response set-header x-node %s\n  compression algo gzip",
    },
    path: "/",
    shows: /content-encoding,gzip[^]*x-node,s\d/,
  },
  "a statistics page in the backend": {
    lines: { belowServers: "  stats enable\n  stats uri /stats" },
    path: "/stats",
    shows: /Statistics Report/,
  },
  "a backup server with a sorry page": {
    lines: {
      belowServers: "  server sorry 127.0.0.1:8090 backup",
      sections: `frontend sorry\n  bind 127.0.0.1:8090\n${respond("sorry")}`,
    },
    path: "/",
    shows: /^200 [^]*hello/,
  },
  "one path for one node": {
    lines: { belowServers: "  use-server s2 if { url_param(admin) -m found }" },
    path: "/?admin=1",
    shows: /"tag":"s2"/,
  },
};

let lab: LabCheckout;
let undos: (() => void)[] = [];

beforeAll(async () => {
  lab = await LabCheckout.create("e2e-again");
  await lab.configure("compareSeconds", 6);
  await lab.up();
});
afterEach(() => {
  for (const undo of undos.toReversed()) undo();
  undos = [];
});
afterAll(() => lab.remove());

function add(lines: Lines): void {
  for (const [place, text] of Object.entries(lines)) {
    undos.push(lab.edit(TEMPLATE, PLACES[place as keyof Lines], `$&${text}\n`));
  }
}

const urlOf = (path: string) => `http://127.0.0.1:${portOf(lab, "httpPort")}${path}`;

/** A connection from before a reload would still have the previous rules. */
const request = (path: string, cookie = "") =>
  fetch(urlOf(path), { headers: { connection: "close", cookie }, redirect: "manual" });

async function read(path: string): Promise<string> {
  const response = await request(path);
  return `${response.status} ${[...response.headers].join("\n")}\n${await response.text()}`;
}

async function expectSticky(): Promise<void> {
  const [cookie] = (await request("/")).headers
    .getSetCookie()
    .flatMap((line) => /^SERVERID=\w+/.exec(line) ?? []);
  const nodes = new Set<string>();
  for (let i = 0; i < 6; i++) {
    nodes.add(((await (await request("/", cookie)).json()) as { tag: string }).tag);
  }
  expect(nodes.size).toBe(1);
}

let releases = 0;

test.each(Object.entries(ADDITIONS))("%s", async (_, { lines, path, shows }) => {
  add(lines);
  expect(await lab.up()).not.toContain("warning");
  expect(await read(path)).toMatch(shows);
  await expectSticky();

  await lab.run("close");
  // HAProxy runs a bare `redirect` whatever the earlier rules say, so that visitor gets the maintenance page one step later.
  const { status } = await fetch(urlOf(path)).finally(() => lab.run("open"));
  expect(status).toBe(503);

  const greeting = `release${++releases}`;
  setGreeting(lab, greeting);
  const { lost, output } = await underFewVisitors(portOf(lab, "httpPort"), () => lab.up());
  expect(output).toMatch(/canary check: [\d.]+ % of [1-9]\d* requests/);
  expect(lost).toEqual([]);
  expect(await readGreetings(lab, ["s1", "s2"])).toEqual([greeting, greeting]);
  expect(await read(path)).toMatch(shows);
});

test("a use-server above the built-in rules is refused", async () => {
  add({ backend: "  use-server s1 if { path_beg /admin }" });
  expect((await tryUp(lab)).output).toMatch(/nothing was changed[^]*move it below/);
});

test("requests that a rule below the servers refuses do not excuse a broken page", async () => {
  add({ belowServers: "  http-request deny if { url_param(bot) -m found }" });
  await lab.up();
  for (let i = 0; i < 200; i++) expect((await request("/?bot=1")).status).toBe(403);
  undos.push(lab.edit(APP_FILE, "return { hello", "if (request.url) throw new Error();\n$&"));
  let output = "";
  await sendDuring(
    urlOf("/"),
    () => 5,
    async () => {
      await sendDuring(
        urlOf("/?bot=1"),
        () => 15,
        async () => ({ output } = await tryUp(lab)),
      );
    },
  );
  expect(output).toContain("the canary check failed");
});

test("haproxyLines can have a default_backend, and a use-server that hides no broken page", async () => {
  const rules = [
    "frontend",
    "  use_backend nodes if { path / }",
    "  default_backend rest",
    "backend",
    "  use-server s1 if { url_param(admin) -m found }",
    "backend rest",
    respond("rest"),
  ];
  writeFileSync(join(lab.folder, "rules.cfg"), rules.join("\n"));
  await lab.configure("haproxyLines", "rules.cfg");
  await lab.up();
  expect(await read("/other")).toMatch(/rest$/);

  undos.push(
    lab.edit(
      APP_FILE,
      "return { hello",
      'if (request.url.includes("admin")) throw new Error();\n$&',
    ),
  );
  let output = "";
  await sendDuring(
    urlOf("/?admin=1"),
    () => 20,
    async () => ({ output } = await tryUp(lab)),
  );
  expect(output).toContain("the canary check failed");
});
