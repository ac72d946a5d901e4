/** A public site: the balancer gets certificates from a certificate authority, and renews them. */
import { get, type RequestOptions } from "node:https";
import { request } from "node:http";
import { setTimeout as delay } from "node:timers/promises";
import type { TLSSocket } from "node:tls";
import { readLogs } from "../../../lib/engine/logs";
import { LabCheckout } from "../../support/lab/checkout";
import { underLoad } from "../../support/traffic/load";
import { eventually, inContainer, portOf } from "../../support/lab/observe";
import { Pebble } from "../../support/engine/pebble";

/** Lifetime of a certificate in seconds. The balancer renews it after half of this time. */
const LIFETIME = 90;

let lab: LabCheckout;
let pebble: Pebble;
let balancer: string;
let upOutput: string;
const httpsPort = () => portOf(lab, "nodePorts") + 19;

beforeAll(async () => {
  lab = await LabCheckout.create("e2e-certificate");
  await lab.up();
  pebble = await Pebble.start(lab, LIFETIME);
  balancer = await lab.output<string>("balancerAddress");
  await pebble.resolve(balancer, "shop.test", "www.shop.test");
  await pebble.resolve("127.0.0.1", "old.test");
  await lab.configure("acmeServer", pebble.server);
  await lab.configure("acmeRoot", pebble.root);
  await lab.configure("httpsPort", httpsPort());
  await lab.configure("domain", "shop.test,old.test,www.shop.test");
  upOutput = await lab.up();
});
afterAll(async () => {
  await pebble.stop();
  await lab.remove();
});

/** Opens the site over HTTPS. @returns the serial number of its certificate */
function visit(name: string, options: RequestOptions = {}): Promise<string> {
  const target = { port: httpsPort(), servername: name, headers: { host: name }, agent: false };
  return new Promise((resolve, reject) => {
    get({ ...target, rejectUnauthorized: false, ...options }, (response) => {
      const certificate = (response.socket as TLSSocket).getPeerCertificate();
      expect(response.statusCode).toBe(200);
      expect(certificate.subjectaltname).toBe(`DNS:${name}`);
      response.resume().on("end", () => resolve(certificate.serialNumber));
    }).on("error", reject);
  });
}

/** Opens the site over HTTP. @returns the target of the redirect, or else the status */
const visitByHttp = (host: string) =>
  new Promise<number | string | undefined>((resolve, reject) => {
    const target = { port: portOf(lab, "httpPort"), headers: { host }, agent: false };
    request(target, ({ headers, statusCode }) => resolve(headers.location ?? statusCode))
      .on("error", reject)
      .end();
  });

test("setting domain is enough for HTTPS, and a name that points elsewhere breaks nothing", async () => {
  await Promise.all(["shop.test", "www.shop.test"].map((name) => visit(name)));
  expect(await visitByHttp("shop.test")).toBe(`https://shop.test:${httpsPort()}/`);
  expect(await visitByHttp("old.test")).toBe(200);
  expect(upOutput).toMatch(/warning: old.test has no certificate yet: .* connection refused/);
  const status = await lab.run("status");
  expect(status.output).toMatch(/old.test has no .*\n +npx pulumi up --refresh --stack /);
});

test("the command that status suggests gets the certificate once the name points to the site", async () => {
  await pebble.resolve(balancer, "old.test");
  await lab.succeed("up", "--refresh", "--yes", "--skip-preview", "--stack", lab.stack);
  await visit("old.test");
  expect((await lab.run("status")).output).not.toContain("old.test");
});

test("a certificate is renewed when it is due, and no request is lost", async () => {
  await lab.configure("domain", "shop.test");
  await lab.up();
  const before = await visit("shop.test");
  let visits = 0;
  const load = await underLoad(lab, async () => {
    while ((await visit("shop.test")) === before) {
      visits++;
      await delay(40);
    }
  });
  console.log(`${load.sent} requests by HTTP, ${visits} by HTTPS, ${load.lost.length} lost`);
  expect(load.lost).toEqual([]);
});

test("while the certificate authority is down, destroy and up keep the certificate; it is renewed later", async () => {
  await lab.configure("domain", "shop.test");
  await pebble.leave();
  const before = await visit("shop.test");
  const removal = await lab.succeed("destroy", "--yes", "--skip-preview", "--stack", lab.stack);
  expect(removal).toMatch(/private keys; to remove them: docker volume rm e2e-certificate-heig-/);
  await lab.up();
  expect(await visit("shop.test")).toBe(before);
  await eventually(async () =>
    expect((await lab.run("status")).output).toMatch(/shop.test has .* Could not resolve host/),
  );
  await pebble.join();
  await eventually(async () => expect(await visit("shop.test")).not.toBe(before));
});

test("private keys never leave the balancer, and `clean --certificates` removes them", async () => {
  const { Config, HostConfig } = await lab.container("ha").inspect();
  const state = await lab.succeed("stack", "export", "--show-secrets", "--stack", lab.stack);
  const logs = await readLogs(lab.container("ha"));
  const commands = await inContainer(lab, "ha", "sh", "-c", "cat /proc/[0-9]*/cmdline");
  expect(JSON.stringify({ Config, HostConfig }) + state + logs + commands).not.toContain(
    "PRIVATE KEY",
  );
  await pebble.leave();
  const { output } = await lab.run("clean", "--yes", "--certificates");
  expect(output).toContain("private keys in volume e2e-certificate-heig-certificates");
  expect(await lab.leftovers()).toEqual([]);
});
