/** Edits of the lab that students are likely to make, and that the manual does not show. They run in batches. */
import { mkdirSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { parseTable } from "../../../../images/ha/src/haproxyProcess";
import { callConfigurator } from "../../../../lib/haproxy/client";
import type { Declaration } from "../../../../lib/haproxy/protocol/declaration";
import { TEMPLATE } from "../../../../lib/haproxy/templateLines";
import { scenario } from "../../../support/jest/scenario";
import { balancerName, readStateFile } from "../../../support/lab/balancer";
import { LabCheckout } from "../../../support/lab/checkout";
import { previewEdit, readIds } from "../../../support/lab/editedLab";
import {
  configOnDisk,
  eventually,
  get,
  inContainer,
  portOf,
  runHaproxyCommand,
  runningServers,
} from "../../../support/lab/observe";
import { underFewVisitors } from "../../../support/traffic/fewVisitors";
import { LIGHT_LOAD, underLoad } from "../../../support/traffic/load";

const APP = "images/webapp/src/app.ts";
const PAGE = "images/ha/rootfs/etc/errors/403.http";

let lab: LabCheckout;
beforeEach(async () => {
  lab = await LabCheckout.create("e2e-ordinary-edits");
  await lab.configure("compareSeconds", 4);
});
afterEach(() => lab.remove());

function write(file: string, text: string): void {
  mkdirSync(dirname(join(lab.folder, file)), { recursive: true });
  writeFileSync(join(lab.folder, file), text);
}

const addToFrontend = (lines: string) =>
  lab.edit(TEMPLATE, "  default_backend nodes\n", `$&${lines}\n`);
const setGreeting = (text: string) => lab.edit(APP, /hello: "\w+"/, `hello: "${text}"`);
const visit = (path = "/") => get(portOf(lab, "httpPort"), path);
const readPid = async () => /^Pid: (.*)/m.exec(await runHaproxyCommand(lab, "show info"))![1];

/** Deploys under load. The summary and the verdict have to say whether HAProxy reloads. */
async function deploy({ reloads }: { reloads: boolean }): Promise<string> {
  const { summary } = await previewEdit(lab);
  const pid = await readPid();
  let output = "";
  const update = async () => {
    output = await lab.up();
  };
  expect((await underLoad(lab, update, LIGHT_LOAD)).lost).toEqual([]);
  expect({
    summary: summary[0].includes("Reloads HAProxy"),
    verdict: output.includes("reloaded HAProxy"),
    haproxy: (await readPid()) !== pid,
  }).toEqual({ summary: reloads, verdict: reloads, haproxy: reloads });
  return output;
}

async function expectRefusal(message: RegExp): Promise<void> {
  const ids = await readIds(lab.stack);
  await expect(lab.up()).rejects.toThrow(message);
  expect(await readIds(lab.stack)).toEqual(ids);
  expect((await visit()).status).toBe(200);
}

scenario("mistakes in haproxy.cfg", (test) => {
  test.step("after a first deployment that HAProxy refuses or cannot start with, one update is enough", async () => {
    const undoTypo = lab.edit(TEMPLATE, "balance roundrobin", "balance leastcon");
    await expect(lab.up()).rejects.toThrow("haproxy -c refused");
    undoTypo();
    setGreeting("second");
    await lab.configure("readyTimeout", 20);
    const undoBind = addToFrontend("  bind 192.0.2.1:81");
    await expect(lab.up()).rejects.toThrow("HAProxy does not run");
    undoBind();
    setGreeting("third");
    await lab.up();
    expect((await visit()).body).toContain("third");
  });

  test.step("reverting the edit of a failed update restores haproxy.cfg", async () => {
    const before = await configOnDisk(lab);
    const undo = addToFrontend("  http-response set-header x-edit 1");
    await inContainer(lab, "s2", "s6-svc", "-p", "/etc/s6/app");
    await expect(lab.up()).rejects.toThrow("not serving");
    await inContainer(lab, "s2", "s6-svc", "-c", "/etc/s6/app");
    await eventually(async () =>
      expect(await runningServers(lab)).toMatchObject({ s2: "UP L7OK" }),
    );
    undo();
    expect((await previewEdit(lab)).summary.join()).toContain("Applies haproxy.cfg again");
    await lab.up();
    expect(await configOnDisk(lab)).toBe(before);
    await lab.succeed("preview", "--expect-no-changes", "--stack", lab.stack);
  });

  test.step("a typo in an indented partial names its line", async () => {
    write(
      "lib/haproxy/parts/my-rules.hbs",
      "{{! Rules }}\n{{#if nodes}}\nhttp-requst deny\n{{/if}}\n",
    );
    const undo = addToFrontend("  # {{> parts/hostPorts}}\n  {{> parts/my-rules }}");
    await expectRefusal(/from lib\/haproxy\/parts\/my-rules.hbs:3\]/);
    undo();
  });
});

scenario("files that haproxy.cfg names", (test) => {
  test.step("a new error page, map and script deploy with their lines", async () => {
    await lab.scale(1);
    write("images/ha/rootfs/etc/lua/main.lua", 'require("util")');
    write("images/ha/rootfs/etc/lua/util.lua", "return {}");
    lab.edit(
      TEMPLATE,
      /$/,
      "global\n  lua-prepend-path /etc/lua/?.lua\n  lua-load /etc/lua/main.lua\n",
    );
    write(PAGE, "HTTP/1.0 403 Forbidden\n\nmine");
    write("images/ha/rootfs/etc/denied.map", "/private yes\n");
    addToFrontend(
      "  errorfile 403 /etc/errors/403.http\n  http-request deny if { path,map(/etc/denied.map) -m found }",
    );
    await lab.up();
    expect(await visit("/private")).toEqual({ status: 403, body: "mine" });
  });

  test.step("a broken or deleted file is refused before any change", async () => {
    const undo = lab.edit("images/ha/rootfs/opt/configurator/no-healthy-node.lua", /^/, "end\n");
    await expectRefusal(/\/opt\/configurator\/no-healthy-node.lua:1/);
    undo();
    write(PAGE, "<html>mine</html>");
    await expectRefusal(/haproxy.cfg.hbs:\d+.*'\/etc\/errors\/403.http'/);
    rmSync(join(lab.folder, PAGE));
    await expectRefusal(/error opening file '\/etc\/errors\/403.http'/);
    expect(await inContainer(lab, "ha", "ls", "/tmp")).toBe("");
  });

  test.step("a file that the Dockerfile completes gets only a warning, and none once it is deployed", async () => {
    write(PAGE, "HTTP/1.0 @CODE@ Forbidden\n\nbuilt");
    lab.edit("images/ha/Dockerfile", /$/, "RUN sed -i s/@CODE@/403/ /etc/errors/403.http\n");
    expect(await lab.up()).toContain("The check had only copies");
    expect(await visit("/private")).toEqual({ status: 403, body: "built" });
    addToFrontend("  http-response set-header x-edit 1");
    expect((await previewEdit(lab)).warnings).toEqual([]);
  });

  test.step("a page that becomes a symbolic link is not refused", async () => {
    lab.edit("images/ha/Dockerfile", /RUN sed -i s.@CODE.*\n/, "");
    write(PAGE, "HTTP/1.0 403 Forbidden\n\nmine");
    await lab.up();
    write("images/ha/rootfs/etc/errors/linked.http", "HTTP/1.0 403 Forbidden\n\nlinked");
    rmSync(join(lab.folder, PAGE));
    symlinkSync("/etc/errors/linked.http", join(lab.folder, PAGE));
    await lab.up();
    expect(await visit("/private")).toEqual({ status: 403, body: "linked" });
  });
});

scenario("options of the servers", (test) => {
  test.step("an added node gets the options of the preview without a reload", async () => {
    lab.edit(
      "lib/haproxy/parts/defaults.hbs",
      "  timeout queue",
      "  default-server maxconn 70\n$&",
    );
    await lab.up();
    lab.edit(TEMPLATE, "guid {{name}}", "weight 5 $& rise 2 fall 5 slowstart 1s");
    await deploy({ reloads: true });
    await lab.configure("nodeCount", 3);
    await deploy({ reloads: false });
    const rows = parseTable(await runHaproxyCommand(lab, "show stat nodes 4 -1"), ",");
    const options = rows.map((cell) =>
      ["slim", "uweight", "check_rise", "check_fall"].map(cell).join(),
    );
    expect(options).toEqual(["70,5,2,5", "70,5,2,5", "70,5,2,5"]);
  });

  test.step("with `balance source` and a TCP check, scaling announces its reload", async () => {
    lab.edit(TEMPLATE, "balance roundrobin", "balance source");
    lab.edit(TEMPLATE, /^ +(option httpchk|http-check).*\n/gm, "");
    await lab.scale(2);
    await lab.configure("nodeCount", 3);
    await deploy({ reloads: true });
  });

  test.step("the balancer undoes an address from the admin CLI", async () => {
    await runHaproxyCommand(lab, "set server nodes/s1 addr 127.0.0.1 port 8001");
    await eventually(async () =>
      expect(await runHaproxyCommand(lab, "show servers state nodes")).toMatch(
        / s1 (?!127).* 3000 /,
      ),
    );
  });
});

test("a release with a cookie of the user's own, a subfolder, JavaScript, JSON and an export", async () => {
  lab.edit(TEMPLATE, "balance roundrobin", "$&\n  cookie MINE insert indirect nocache");
  lab.edit(TEMPLATE, "guid {{name}}", "$& cookie {{name}}");
  lab.edit("index.ts", /$/, 'export const course = "AIT";\n');
  const warnings = (await previewEdit(lab)).warnings.join();
  expect(warnings).toContain("config set stickySessions false");
  const [remedy] = /return \{.*\};/.exec(warnings)!;
  lab.edit("index.ts", "return site.outputs;", remedy.replace("NAME: VALUE", 'course: "AIT"'));
  await lab.configure("stickySessions", "false");
  await lab.up();
  expect(await lab.output("course")).toBe("AIT");

  write("images/webapp/src/texts/en.json", '{ "hello": "class" }');
  write("images/webapp/src/texts/index.js", 'exports.texts = require("./en.json");');
  lab.edit(APP, /^([^]*)hello: "world"/, 'import { texts } from "./texts";\n$1hello: texts.hello');
  expect(await deploy({ reloads: false })).toContain("canary check: 0.0 %");
  for (const tag of ["s2", "s2", "s1", "s1"]) {
    const { body } = await get(portOf(lab, "httpPort"), "/", { cookie: `MINE=${tag}` });
    expect(JSON.parse(body)).toMatchObject({ hello: "class", tag });
  }
});

test("with a second backend, which reloads HAProxy in each step, a release can move the health page", async () => {
  const servers = "{{#each nodes}}\n  server {{name}} {{address}}:{{port}}\n{{/each}}\n";
  lab.edit(TEMPLATE, /$/, `backend second\n${servers}`);
  await lab.up();
  lab.edit(APP, '"/health"', '"/healthz"');
  await lab.configure("healthPath", "/healthz");
  await deploy({ reloads: true });
});

test("stop-first loses no request with `init-addr`, and the preview warns of an option that needs a reload", async () => {
  lab.edit(
    "lib/haproxy/parts/defaults.hbs",
    "  timeout queue",
    "  default-server init-addr last,libc,none\n$&",
  );
  await lab.configure("updateOrder", "stop-first");
  await lab.scale(1);
  setGreeting("second");
  expect((await underFewVisitors(portOf(lab, "httpPort"), () => lab.up())).lost).toEqual([]);
  lab.edit(TEMPLATE, "guid {{name}}", "$& max-reuse 100");
  await lab.up();
  setGreeting("third");
  expect((await previewEdit(lab)).summary.join()).toMatch(
    /Reloads HAProxy.*the waiting requests fail/,
  );
});

test("close and open take effect while HAProxy keeps reloading", async () => {
  await lab.scale(1);
  const balancer = balancerName(lab);
  let isDone = false;
  const declaration = JSON.parse(await readStateFile(lab, "declaration.json")) as Declaration;
  const keepReloading = async () => {
    while (!isDone) {
      declaration.settings.serverTimeoutMs++;
      await callConfigurator(balancer, { do: "push", declaration, deadlineMs: 0 });
    }
  };
  const toggle = async () => {
    for (let i = 0; i < 30; i++) {
      await callConfigurator(balancer, { do: "close", page: "", isPlain: true });
      expect((await visit()).status).toBe(503);
      await callConfigurator(balancer, { do: "open" });
      expect((await visit()).status).toBe(200);
    }
  };
  await Promise.all([keepReloading(), toggle().finally(() => (isDone = true))]);
});
