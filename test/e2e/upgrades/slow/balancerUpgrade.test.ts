/**
 * The upgrade from 0.5.0 or 0.6.0 in a lab, on the example site and on a Swarm. It replaces the balancer and the lab's own
 * nodes, which have new images, and keeps the nodes of a user's application.
 */
import { mkdirSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { scenario } from "../../../support/jest/scenario";
import { LabCheckout } from "../../../support/lab/checkout";
import { readIds } from "../../../support/lab/editedLab";
import { get, portOf } from "../../../support/lab/observe";
import { SwarmLab } from "../../../support/lab/swarmLab";
import { ExampleSite } from "../../../support/projects/exampleSite";
import { UP } from "../../../support/projects/releasingTeam";
import { SwarmApp } from "../../../support/projects/swarmApp";
import {
  asReleased,
  expectNoLossUnlessBalancerReplaced,
  extractRelease,
} from "../../../support/releases/release";
import {
  findOutageWindow,
  formatLoadResult,
  LIGHT_LOAD,
  listLostApartFromOutage,
} from "../../../support/traffic/load";

const RELEASES = [
  { version: "0.5.0", commit: "41b39924" },
  { version: "0.6.0", commit: "723147b1" },
];
const ANNOUNCEMENT = /Replaces the balancer.*\n\s*Interruption: /;

async function listReplaced(site: string, before: Record<string, string>): Promise<string[]> {
  const after = await readIds(site);
  return Object.keys(before)
    .filter((name) => before[name] !== after[name])
    .sort();
}

test.each(RELEASES)(
  "a lab of $version gets the new images, and the commands work with its older balancer",
  async ({ commit }) => {
    const lab = await LabCheckout.create("e2e-upgraded-lab");
    try {
      await asReleased(lab, commit).up();
      for (const [command, status] of Object.entries({ close: 503, open: 200, status: 200 })) {
        expect(await lab.run(command)).toMatchObject({ code: 0 });
        expect(await get(portOf(lab, "httpPort"))).toMatchObject({ status });
      }
      const before = await readIds(lab.stack);
      expect(await lab.succeed("preview")).toMatch(ANNOUNCEMENT);
      await expectNoLossUnlessBalancerReplaced(lab, () => lab.up(), LIGHT_LOAD);
      expect(await listReplaced(lab.stack, before)).toEqual(["ha", "s1", "s2"]);
      await lab.succeed("preview", "--expect-no-changes");
    } finally {
      await lab.remove();
    }
  },
);

describe("the example site", () => {
  let site: ExampleSite;
  beforeEach(async () => {
    site = new ExampleSite("e2e-upgraded-site");
    await site.prepare();
  });
  afterEach(() => site.removeSite());

  test.each(RELEASES)("of $version keeps its node and its data", async ({ commit }) => {
    const installed = join(site.folder, "infra/node_modules/dynamic-scaling-lab");
    const current = join(site.home, "current");
    renameSync(installed, current);
    mkdirSync(installed);
    extractRelease(commit, installed);
    // A package has neither of these files.
    for (const file of ["package-lock.json", "tsconfig.json"]) rmSync(join(installed, file));
    // Their `init` wrote no `nodeargs`, and the project has to work without the changelog's optional step.
    site.edit("infra/Pulumi.yaml", /^ +nodeargs: .*\n/m, "");
    // Those releases publish the nodes' ports by default, and closing them would replace the node.
    site.configure({ nodePorts: 0 });
    await site.type("npx scaling-lab start");
    await site.setDomain();
    await site.type(UP);
    expect(await site.upload("kept.txt", "content")).toBe("302");

    rmSync(installed, { recursive: true });
    renameSync(current, installed);
    expect(await site.type("npx scaling-lab status")).not.toContain("warning");
    const before = await readIds(site.name);
    expect(await site.type("npx pulumi preview")).toMatch(ANNOUNCEMENT);
    const { load } = await site.underLoad(() => site.type(UP));
    console.log(`${expect.getState().currentTestName}\n${formatLoadResult(load)}`);
    expect(listLostApartFromOutage(load, load.began)).toEqual([]);
    const replaced = await listReplaced(site.name, before);
    expect(replaced.filter((name) => name !== "ha-relay")).toEqual(["ha"]);
    expect(await site.readPage()).toContain("kept.txt");
    await site.type("npx pulumi preview --expect-no-changes");
  });

  scenario("with a typo in the custom rules of its first deployment", (test) => {
    test.step("start fails", async () => {
      site.write({ "infra/rules.cfg": "backend\n  balance leastcon\n" });
      site.configure({ haproxyLines: "rules.cfg" });
      expect(await site.fail("npx scaling-lab start")).toContain("haproxy -c refused");
    });

    test.step("one update deploys the correction and a new version, and warns once about the redirect", async () => {
      site.edit("infra/rules.cfg", "leastcon", "leastconn");
      site.setHeading("Corrected");
      const output = await site.type("npx pulumi up --yes --diff");
      expect(output.match(/only redirected/g)).toHaveLength(1);
      const { body } = await site.get("/", { host: site.domain, "x-forwarded-proto": "https" });
      expect(body).toContain("<h1>Corrected</h1>");
    });
  });
});

const app = new SwarmApp();
beforeAll(() => app.writeVersion("1"));
afterAll(() => app.remove());

test.each([
  { ...RELEASES[0], nodes: "with Serf", config: {}, load: LIGHT_LOAD, kept: [] },
  {
    ...RELEASES[1],
    nodes: "without Serf",
    config: app.config,
    load: { ...LIGHT_LOAD, expectedStatuses: { GET: 200, POST: 200 } },
    kept: ["s1", "s2"],
  },
])(
  "a Swarm of $version whose nodes run $nodes replaces one balancer at a time",
  async ({ commit, config, kept, load }) => {
    const swarm = await SwarmLab.create("e2e-upgraded-swarm", config, (lab) =>
      asReleased(lab, commit).up(),
    );
    try {
      const tasks = await swarm.readTasks();
      expect(await swarm.lab.succeed("preview")).toMatch(ANNOUNCEMENT);
      const update = async () => {
        await swarm.lab.up();
      };
      const results = await swarm.load(update, swarm.machines, load);
      console.log(results.map(formatLoadResult).join("\n"));
      const outages = results.map(findOutageWindow).sort((a, b) => a.from - b.from);
      outages.slice(1).forEach(({ from }, i) => expect(from).toBeGreaterThan(outages[i].until));
      const after = await swarm.readTasks();
      expect(Object.keys(tasks).filter((name) => after[name] === tasks[name])).toEqual(kept);
      await swarm.awaitAgreement();
      await swarm.lab.succeed("preview", "--expect-no-changes");
    } finally {
      await swarm.remove();
    }
  },
  1_800_000,
);
