/** Custom rules on the typical site, which has certificates, alerts, a job and a worker. */
import { runInContainer } from "../../../../lib/engine/exec";
import { readLogs } from "../../../../lib/engine/logs";
import { scenario } from "../../../support/jest/scenario";
import { eventually } from "../../../support/lab/observe";
import { ANNOUNCED, countSpares, REFUSED } from "../../../support/lab/spareBalancer";
import { ExampleSite } from "../../../support/projects/exampleSite";
import { UP } from "../../../support/projects/releasingTeam";

/** Nothing listens at the `alertUrl` of this site, which is a problem for `status`. */
const STATUS = "npx scaling-lab status || true";
const VALID = "backend\n  http-response set-header x-frame-options DENY\n";
const BROKEN = "backend\n  default-server ssl verify none\n";

const site = new ExampleSite("e2e-spare-shop");
afterAll(() => site.removeSite());

const writeRules = (text: string) => site.write({ "infra/rules.cfg": text });
const countRequestsToAuthority = async () =>
  (await readLogs(site.container("pebble"))).split("calling handler").length;

/** The declaration that the spare balancer has received. */
const readSpareDeclaration = () =>
  eventually(async () => {
    const command = ["cat", "/var/lib/configurator/declaration.json"];
    const { stdout } = await runInContainer(site.container("ha-spare"), command, {
      user: "haproxy",
    });
    const { Mounts } = await site.container("ha-spare").inspect();
    return { ...(JSON.parse(stdout) as object), Mounts };
  });

scenario("the example site with custom rules", (test) => {
  test.step("setting a domain checks the new balancer, which then gets its certificate", async () => {
    await site.prepare();
    await site.type("npx scaling-lab passphrase", "npx scaling-lab start");
    await site.setDomain();
    await site.type("npx pulumi config set --secret alertUrl http://127.0.0.1:9/hook");
    expect(await site.type("npx pulumi preview")).toContain(ANNOUNCED);
    expect(await site.type(UP)).not.toContain("fails on a spare balancer");
    expect(await site.readPage()).toContain("<h1>Uploads</h1>");
  });

  test.step("a broken rule is refused without a lost request, an order or an alert", async () => {
    writeRules(BROKEN);
    site.configure({ haproxyLines: "rules.cfg" });
    const requests = await countRequestsToAuthority();
    expect(requests).toBeGreaterThan(1);
    const [{ lost, output }, spare] = await Promise.all([
      site.underLoad(() => site.fail(UP)),
      readSpareDeclaration(),
    ]);
    expect(lost).toEqual([]);
    expect(output).toMatch(REFUSED);
    expect(output).toMatch(/s1: .*SSL handshake/);
    expect(spare).not.toHaveProperty("alerts");
    expect(spare.Mounts).toEqual([]);
    expect(await countRequestsToAuthority()).toBe(requests);
  });

  test.step("update deploys no edit of the rules, and starts no spare balancer", async () => {
    const update = () => site.type("npx scaling-lab update || true");
    expect(await countSpares(`${site.name}-`, update)).toBe(0);
    expect(await site.readPage()).toContain("<h1>Uploads</h1>");
  });

  test.step("with a release, the new version serves behind the previous rules", async () => {
    site.setHeading("Released");
    const { lost, output } = await site.underLoad(() => site.fail(UP));
    expect(lost).toEqual([]);
    expect(output).toContain("s1 already got the new version.");
    expect(await site.readPage()).toContain("<h1>Released</h1>");
    expect(await site.type(STATUS)).toMatch(/1 of 1 node serves[^]*Half a release/);
  });

  test.step("a corrected rule completes the release without a lost request", async () => {
    writeRules(VALID);
    const { lost, output } = await site.underLoad(() => site.type(UP));
    expect(lost).toEqual([]);
    expect(output).not.toContain("fails on a spare balancer");
    expect(await site.type("npx pulumi preview --expect-no-changes")).not.toContain(ANNOUNCED);
    expect(await site.type(STATUS)).not.toContain("Half a release");
  });
});
