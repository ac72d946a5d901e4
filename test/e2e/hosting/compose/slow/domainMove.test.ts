/** Runs "Moving to another domain" of docs/recipes.md under load, with a local certificate authority. */
import { readFileSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { Pebble } from "../../../../support/engine/pebble";
import { scenario } from "../../../../support/jest/scenario";
import { engine } from "../../../../support/lab/checkout";
import { eventually, visit } from "../../../../support/lab/observe";
import { parseCommands } from "../../../../support/manual/commandsIn";
import { ProductionSite, START } from "../../../../support/projects/productionSite";
import { underFewVisitors } from "../../../../support/traffic/fewVisitors";

const NAME = "e2e-moving";
const OLD = `${NAME}.example.com`;
const NEW = `${NAME}.example.org`;

const section = readFileSync("docs/recipes.md", "utf8")
  .split("## Moving to another domain\n")[1]
  .split("\n## ")[0];
const [addName, deployName, ...redirect] = parseCommands(section, /^```bash\n([^]*?)^```/gm);

const site = new ProductionSite(NAME);
let pebble: Pebble | undefined;
let httpsPort: number;

beforeAll(async () => {
  await site.create();
  await site.install();
  await site.writeProject();
  await site.init();
  await site.type(START);
  httpsPort = site.ports.nodePorts + 19;
  const config = { namePrefix: `${NAME}-` };
  pebble = await Pebble.start({ config, container: site.container, host: { engine } });
  const balancer = await site.type("npx pulumi stack output balancerAddress");
  await pebble.resolve(balancer.trim(), OLD, NEW);
  site.configure({ acmeRoot: pebble.root, acmeServer: pebble.server, domain: OLD, httpsPort });
  await site.type(START);
  await site.commit();
});
afterAll(async () => {
  await pebble?.stop();
  await site.removeSite();
});

const underLoadOn = (name: string, command: () => Promise<string>) =>
  underFewVisitors(httpsPort, command, {
    isSecure: true,
    place: { host: "127.0.0.1", headers: { host: name } },
  });

/** @returns the status or the error of each request that the old name gets meanwhile */
async function visitOldNameDuring(work: Promise<unknown>): Promise<(number | string)[]> {
  const finished = Promise.allSettled([work]);
  const results: (number | string)[] = [];
  do {
    results.push(await visit(httpsPort, OLD).then(({ status }) => status, String));
  } while (!(await Promise.race([finished, delay(250)])));
  return results;
}

scenario("a site moves to another domain", (test) => {
  test.step("the preview and review announce a dropped name, and advise the recipe's setting", async () => {
    const interruption = `Interruption: https://${OLD} stops working; to keep it, set domain to ${NEW},${OLD}.`;
    await site.type(`npx pulumi config set domain ${NEW}`);
    const preview = await site.type("npx pulumi preview");
    expect(preview).toContain(interruption);
    expect(preview).not.toContain("No interruption");
    const review = await site.fail("npx scaling-lab review main");
    expect(review.replaceAll("`", "")).toContain(interruption);
    expect(site.adapt(addName)).toContain(`domain ${NEW},${OLD}`);
  });

  test.step("the new name loses no request of the old one, which keeps its certificate", async () => {
    const { certificate } = await visit(httpsPort, OLD);
    const { lost, output } = await underLoadOn(OLD, () => site.type(addName, deployName));
    expect(lost).toEqual([]);
    expect(output).toContain("No interruption");
    expect(await visit(httpsPort, OLD)).toMatchObject({ status: 200, certificate });
    expect(await visit(httpsPort, NEW)).toMatchObject({ status: 200 });
  });

  test.step("the redirect loses no request of either name, also below other rules", async () => {
    site.write({
      "infra/rules.cfg":
        "frontend\n  http-request set-header x-a a\nbackend\n  http-response set-header x-b b",
    });
    const redirecting = underLoadOn(NEW, () => site.type(...redirect));
    const results = await visitOldNameDuring(redirecting);
    console.log(`${results.length} requests for the old name`);
    expect((await redirecting).lost).toEqual([]);
    expect(new Set(results)).toEqual(new Set([200, 308]));
    const curl = `curl -ski --noproxy '*' --connect-to ::127.0.0.1:${httpsPort}`;
    expect(await site.type(`${curl} 'https://${OLD}/cart?a=1'`)).toContain(
      `location: https://${NEW}/cart?a=1`,
    );
    expect(await site.type("npx pulumi preview --expect-no-changes")).not.toContain("warning");
  });

  test.step("the redirected name still gets a new certificate", async () => {
    const { certificate } = await visit(httpsPort, OLD);
    await site.type(
      `docker exec --user haproxy shop-ha rm /var/lib/acme/${OLD}.pem`,
      "npx pulumi up --refresh",
    );
    await eventually(async () => {
      expect((await visit(httpsPort, OLD)).certificate).not.toBe(certificate);
    });
  });
});
