/** What a setting that skips `declareLab` does to the resources that a user has added to index.ts. */
import { copyFileSync } from "node:fs";
import { join } from "node:path";
import { scenario } from "../../../support/jest/scenario";
import { LabCheckout } from "../../../support/lab/checkout";
import { readIds, removeEditedLab } from "../../../support/lab/editedLab";
import { portOf } from "../../../support/lab/observe";
import { asReleased } from "../../../support/releases/release";

const STACK = "e2e-mine";
/** The last release that deleted such resources. */
const UNGUARDED = "e1695f1b";

const IN_LAB = "  // Once the site serves";
const MARKED_PLACE = "  return site.outputs;";

const declareContainer = (name: string, args = "", options = "") =>
  `new docker.Container("${name}", { name: "${STACK}-${name}", image: "debian:trixie-slim",
    command: ["sleep", "infinity"], init: true, ${args} }, { ${options} });`;

let lab: LabCheckout;
afterEach(() => removeEditedLab(lab));

const add = (place: string, code: string) => lab.edit("index.ts", place, `${code}\n$&`);
const upWithPreview = () => lab.succeed("up", "--yes", "--stack", STACK);

async function createLab(): Promise<void> {
  lab = await LabCheckout.create(STACK);
  await lab.configure("nodeCount", 1);
  lab.edit("index.ts", /^/, 'import * as docker from "@pulumi/docker";\n');
}

scenario("a lab that an earlier release has deployed", (test) => {
  let removeFromLab: () => void;
  let ids: Record<string, string>;

  test.step("a setting that would delete resources changes nothing, also on the second attempt", async () => {
    await createLab();
    add(MARKED_PLACE, `site.network.id.apply(() => { ${declareContainer("db")} });`);
    // Pulumi deletes `sidecar` before it replaces the balancer, which a domain makes necessary.
    removeFromLab = add(
      IN_LAB,
      `${declareContainer("sidecar", 'envs: [balancer.containerId.apply((id) => "HA=" + id)]')}
      ${declareContainer("child", "", "parent: balancer")}
      network.id.apply(() => { ${declareContainer("cache")} });`,
    );
    const released = asReleased(lab, UNGUARDED);
    copyFileSync(join(lab.folder, "index.ts"), join(released.folder, "index.ts"));
    await released.up();
    ids = await readIds(STACK);

    await lab.configure("domain", "shop.test");
    await lab.configure("acmeServer", "https://127.0.0.1:1/directory");
    await lab.configure("publishAddress", "127.0.0.1");
    await lab.configure("httpsPort", portOf(lab, "nodePorts") + 19);
    const refusal = /domain: got "shop.test".* does not declare cache, child and sidecar\n/;
    const started = await lab.run("start");
    expect(await readIds(STACK)).toEqual(ids);
    expect(started.output).toMatch(refusal);
    expect(started.code).not.toBe(0);
    await expect(lab.up()).rejects.toThrow(refusal);
    await expect(lab.succeed("preview", "--stack", STACK)).rejects.toThrow(refusal);
    expect(await readIds(STACK)).toEqual(ids);
  });

  test.step("the error's command deletes only what it names, and one update takes the setting and keeps what was moved", async () => {
    removeFromLab();
    const alias = `urn:pulumi:${STACK}::dynamic-scaling-lab::lab:index:LoadBalancer$docker:index/container:Container::child`;
    add(
      MARKED_PLACE,
      `${declareContainer("child", "", `aliases: ["${alias}"]`)}
      site.network.id.apply(async () => {
        await new Promise((resolve) => setTimeout(resolve, 2000));
        ${declareContainer("cache")}
      });`,
    );
    const { output } = await lab.run("start");
    const [, command] = /To delete sidecar instead: npx pulumi (.*)/.exec(output)!;
    expect(await lab.shell(`tools/pulumi/bin/pulumi ${command} --yes`)).toMatchObject({ code: 0 });

    await upWithPreview();
    const { cache, child, db, ha } = ids;
    const after = await readIds(STACK);
    expect(after).toMatchObject({ cache, child, db });
    expect(Object.keys(after).sort()).toEqual(["cache", "child", "db", "ha", "s1"]);
    expect(after.ha).not.toBe(ha);
  });

  test.step("later updates delete what the user removes", async () => {
    lab.edit("index.ts", declareContainer("db"), "");
    await lab.up();
    expect(await readIds(STACK)).not.toHaveProperty("db");
  });
});

scenario("a resource that is declared only once the site serves", (test) => {
  test.step("neither lets the update delete another one, nor prevents the setting", async () => {
    await createLab();
    add(MARKED_PLACE, `site.haproxyConfig.id.apply(() => { ${declareContainer("db")} });`);
    const removeFromLab = add(IN_LAB, declareContainer("cache"));
    await lab.up();
    const ids = await readIds(STACK);

    await lab.configure("hstsDays", 1);
    await expect(lab.up()).rejects.toThrow("does not declare cache\n");
    await expect(lab.up()).rejects.toThrow("does not declare cache\n");
    expect(await readIds(STACK)).toEqual(ids);

    removeFromLab();
    add(MARKED_PLACE, declareContainer("cache"));
    await upWithPreview();
    expect(await readIds(STACK)).toEqual(ids);
  });
});
