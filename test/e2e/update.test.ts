/** An update of the program itself. test/e2e/slow/releases.test.ts has the long form. */
import { makeCertificate } from "../support/certificate";
import { LabCheckout } from "../support/checkout";
import { compareInterface, listPaths } from "../support/interface";
import { get, listAnswering, portOf } from "../support/observe";
import { asReleased, expectShortInterruption, RELEASES } from "../support/release";

let lab: LabCheckout;
beforeAll(async () => {
  lab = await LabCheckout.create("e2e-update");
  // The last of the free ports that the lab has for its nodes.
  await lab.configure("httpsPort", portOf(lab, "nodePorts") + 19);
  await lab.configureSecret("tlsCertificate", makeCertificate());
  await asReleased(lab, RELEASES.at(-1)!).up();
});
afterAll(() => lab.remove());

test("this version takes over the lab of the last release, whose balancer serves the rollout", async () => {
  lab.edit("images/webapp/src/app.ts", /hello: "\w+"/, 'hello: "updated"');
  await expectShortInterruption(lab, () => lab.up());
  expect(await listAnswering(lab, 2)).toEqual(["s1", "s2"]);
  expect((await get(portOf(lab, "httpPort"))).body).toContain("updated");
});

test("visitors who use HTTP are redirected if the user wants it", async () => {
  await lab.configure("httpsRedirect", "true");
  await lab.up();
  // As long as that of a login with OpenID Connect or SAML.
  const path = `/a?b=${"c".repeat(3000)}`;
  const answer = await fetch(`http://127.0.0.1:${portOf(lab, "httpPort")}${path}`, {
    redirect: "manual",
  });
  expect(answer.status).toBe(308);
  const place = `https://127.0.0.1:${portOf(lab, "nodePorts") + 19}${path}`;
  expect(answer.headers.get("location")).toBe(place);
});

test("programs that read the outputs and the JSON of status find what they expect", async () => {
  // The entries about problems need one.
  await lab.container("s2").remove({ force: true });
  const outputs = await lab.succeed("stack", "output", "--json", "--stack", lab.stack);
  const { code, output } = await lab.run("status", "--json");
  expect(code).toBe(1);
  const list = (kind: string, text: string) =>
    listPaths(JSON.parse(text)).map((path) => `${kind} ${path}`);
  compareInterface(["output", "status"], [...list("output", outputs), ...list("status", output)]);
});
