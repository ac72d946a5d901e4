/**
 * The program of docs/your-program.md as it was released: without plugins in Pulumi.yaml, and without `typescript`. No
 * step from there to plain `pulumi` and the official provider may replace its database, or anything else. Only the
 * package upgrade replaces the balancer, because it changes the balancer's image.
 */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { findFreePortRange } from "../../../../lib/checks/freePorts";
import { findOfficialProvider } from "../../../../tools/setup/officialProvider";
import { scenario } from "../../../support/jest/scenario";
import { engine } from "../../../support/lab/checkout";
import { pathWithCli } from "../../../support/projects/userEnvironment";
import { filesIn, UserProject } from "../../../support/projects/userProject";
import { requireFromMachine } from "../../../support/jest/needs";

const hasOfficialProvider = requireFromMachine(
  "official-provider",
  findOfficialProvider() !== undefined,
);

const RELEASE = "4566c3a6";
const PAGE = "docs/your-program.md";
const NAME = "e2e-released";

const user = new UserProject();
let port: number;
let before: string[];

const adapt = (text: string) => text.replaceAll("shop", NAME).replace("8080", String(port));
const readProjectFile = () => filesIn(adapt(readFileSync(PAGE, "utf8")))["Pulumi.yaml"];
const visit = async () =>
  Number((await (await fetch(`http://127.0.0.1:${port}/`)).text()).slice(6));

async function listObjects(): Promise<string[]> {
  const filters = { name: [NAME] };
  const containers = await engine.listContainers({ filters });
  const networks = await engine.listNetworks({ filters });
  const { Volumes } = await engine.listVolumes({ filters });
  return [
    ...containers.map(({ Id, Names }) => `${Names[0]} ${Id}`),
    ...networks.map(({ Id, Name }) => `${Name} ${Id}`),
    // A new volume would have the same name, but not the number of visits.
    ...Volumes.map(({ Name }) => Name),
  ].sort();
}

/** @param replaced the only containers that may be replaced, in alphabetical order */
async function expectKept(pulumi: string, replaced: string[] = []): Promise<void> {
  const visits = await visit();
  const preview = await user.run(`${pulumi} preview`);
  const removals = [...preview.matchAll(/^ [-+ ]{2} \S+:\S+ (\S+) (?:replace|delete)/gm)];
  expect([...new Set(removals.map(([, name]) => name))].sort()).toEqual(replaced);
  await user.run(`${pulumi} up`);
  const after = await listObjects();
  const changed = before.filter((object) => !after.includes(object));
  expect(changed.map((object) => object.split(" ")[0])).toEqual(replaced.map((name) => `/${name}`));
  expect(after).toHaveLength(before.length);
  before = after;
  expect(await visit()).toBeGreaterThan(visits);
}

beforeAll(async () => {
  port = await findFreePortRange(NAME, 1);
  const page = execFileSync("git", ["show", `${RELEASE}:${PAGE}`], { encoding: "utf8" });
  user.write(filesIn(adapt(page)));
  // The release does not check types, and compiles syntax that the TypeScript in Pulumi's SDK does not support.
  const program = user
    .read("index.ts")
    .replace("  port: 8000,", "$&\n  settings: { centralLogs: true },");
  user.write({ "index.ts": `${program}export const wrong: number = "x" satisfies string;\n` });
  await user.run(`npm install "${user.pack(RELEASE)}"`);
  await user.run("npx scaling-lab passphrase");
  await user.run("npx pulumi config set --secret password secret && npx pulumi up --skip-preview");
  before = await listObjects();
});
afterAll(async () => {
  await user.run("npx pulumi destroy --skip-preview");
  const { Volumes } = await engine.listVolumes({ filters: { name: [NAME] } });
  for (const { Name } of Volumes) await engine.getVolume(Name).remove();
  user.remove();
});

scenario("the released program keeps its database through each upgrade step", (test) => {
  test.step("this version takes over the stack with `npx pulumi`, after the changelog's step", async () => {
    expect(before.filter((name) => name.includes("database"))).toHaveLength(2);
    await user.run(`npm install "${user.pack()}"`);
    await expect(user.run("npx pulumi preview")).rejects.toThrow(/pulumi-resource-lab|TS2322/);
    const plugins = /^plugins:[^]*/m.exec(readProjectFile())![0];
    user.write({
      "Pulumi.yaml": user.read("Pulumi.yaml") + plugins,
      "index.ts": user.read("index.ts").replace(": number", ""),
    });
    // Both run the package's images.
    await expectKept("npx pulumi", [`${NAME}-ha`, `${NAME}-logs`]);
  });

  test.step("plain `pulumi` takes over the stack with the manual's Pulumi.yaml", async () => {
    user.write({ "Pulumi.yaml": readProjectFile().replace("file://.", "file://./.pulumi-state") });
    user.env = { PATH: pathWithCli(), PULUMI_CONFIG_PASSPHRASE_FILE: ".pulumi-state/passphrase" };
    await user.run("pulumi stack select dev");
    await expectKept("pulumi");
  });

  if (hasOfficialProvider) {
    test.step("the official provider takes over only after both refreshes", async () => {
      const withAuto = user.read("Pulumi.yaml");
      const withOfficial = withAuto.replace(/^.*name: docker.*\n/m, "");
      user.write({ "Pulumi.yaml": withOfficial });
      await expect(user.run("pulumi up")).rejects.toThrow("would replace");
      // This refresh alone leaves a state in which the database would be replaced.
      await user.run("pulumi refresh");
      await expect(user.run("pulumi up")).rejects.toThrow("would replace");

      for (const file of [withAuto, withOfficial]) {
        user.write({ "Pulumi.yaml": file });
        await user.run("pulumi refresh");
      }
      await expectKept("pulumi");
      user.write({ "Pulumi.yaml": withAuto });
      await user.run("pulumi refresh");
      await expectKept("pulumi");
      expect(await user.run("pulumi stack export")).toContain("__pulumi_raw_state_delta");

      // Back to the fallback, as on a machine that has lost the official provider.
      user.write({ "Pulumi.yaml": withAuto.replace("docker-auto", "docker") });
      await expectKept("pulumi");
    });
  }
});
