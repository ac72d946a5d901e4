/** A stack that is renamed, and one whose state is lost. */
import { join } from "node:path";
import { symlinkSync } from "node:fs";
import { runInContainer } from "../../../../lib/engine/exec";
import { scenario } from "../../../support/jest/scenario";
import { engine, LabCheckout, listImagesNamed, removeObjects } from "../../../support/lab/checkout";
import { readIds } from "../../../support/lab/editedLab";
import { commandsIn } from "../../../support/manual/commandsIn";
import { listRemovalCommands, WITHOUT_STATE } from "../../../support/manual/lostState";
import { ExampleSite } from "../../../support/projects/exampleSite";
import { ROLLBACK, UP } from "../../../support/projects/releasingTeam";
import { asReleased } from "../../../support/releases/release";

const START = "npx scaling-lab start";
const STATUS = "npx scaling-lab status";
const CLEAN = "npx scaling-lab clean --yes";

const site = new ExampleSite("e2e-renamed");
let other: LabCheckout | undefined;
afterAll(() => other?.remove());
afterAll(() => site.removeSite());

const readCertificate = () =>
  site.type(
    `openssl s_client -connect 127.0.0.1:${site.httpsPort} -servername ${site.domain} 2>/dev/null | openssl x509 -noout -serial`,
  );

async function listTags(): Promise<string[]> {
  const images = await listImagesNamed(engine, `${site.name}-lab-*`);
  return images
    .flatMap(({ RepoTags }) => RepoTags!)
    .filter((tag) => tag.startsWith(`${site.name}-lab-`));
}

scenario("the example site", (test) => {
  let certificate: string;

  test.step("switches from Compose with an env file, and gets a second version", async () => {
    await site.prepare();
    await site.run("mv .env .env.prod; docker compose --env-file .env.prod up -d");
    const refusal = await site.fail("cd .. && infra/node_modules/.bin/scaling-lab init --yes");
    await site.type(/ln -s .*/.exec(refusal)![0]);
    site.configure({ centralLogs: "true" });
    await site.type("npx scaling-lab passphrase");
    await site.type("npx pulumi config set --secret --path appSecrets.token t0ken");
    await site.type(START);
    await site.setDomain();
    site.setHeading("Second");
    await site.type(START);
    expect(await site.upload("first.txt", "content")).toBe("302");
    certificate = await readCertificate();
  });

  test.step("the renamed stack keeps its certificate, maintenance page, logs and image marks", async () => {
    const mark = "refused.0123456789ab";
    await site.type(`docker tag shop-web shop-lab-webapp:dev.${mark}`);
    await site.type("echo '<p>Back soon</p>' > ~/page.html", "npx scaling-lab close ~/page.html");
    const logs = "npx scaling-lab logs --central --tail all";
    const [firstLine] = /.* ha .*/.exec(await site.type(logs))!;
    const [rename] = commandsIn("docs/pulumi.md", "Rename a stack");
    expect(await site.type(rename, STATUS)).toMatch(/stack prod[^]*No problems/);
    await site.type(UP, "npx pulumi preview --expect-no-changes");
    expect(await site.readPage()).toContain("Back soon");
    expect(await readCertificate()).toBe(certificate);
    expect(await site.type(logs)).toContain(firstLine);
    expect((await listTags()).filter((tag) => tag.includes(":dev"))).toEqual([]);
    expect(await listTags()).toContain(`${site.name}-lab-webapp:prod.${mark}`);
  });

  test.step("it rolls back to a version from before the rename", async () => {
    await site.type("npx scaling-lab open", ROLLBACK);
    expect(await site.readPage()).toMatch(/<h1>Uploads[^]*first.txt/);
    expect(await site.type(STATUS)).toContain("No problems");
    await site.type("npx pulumi config rm rollback");
  });

  test.step("without a state, all commands name its folder, and the manual's link restores it", async () => {
    await site.type("rm -r .pulumi-state");
    const folders = new Set<string>();
    for (const command of [STATUS, CLEAN, START]) {
      const output = await site.fail(`${command} --stack prod`);
      expect(output).toMatch(/ha is running[^]*restore the state/);
      expect(output).not.toMatch(/does not run|expected|docker /);
      folders.add(/probably still in:\n +(.*)/.exec(output)![1]);
    }
    expect(folders.size).toBe(1);
    [site.placeholders.FOLDER] = folders;
    const [link, status] = commandsIn("docs/troubleshooting.md", "Pulumi's state is lost");
    expect(await site.type(link, `${status} --stack prod`)).toContain("No problems");
    await site.type(`${START} --stack prod`);
    expect(await site.readPage()).toMatch(/<h1>Second[^]*first.txt/);
  });

  test.step("without a state and a passphrase, the manual deploys it again with its data, and spares another site", async () => {
    other = await LabCheckout.create("e2e-neighbour");
    await other.scale(1);
    const ids = await readIds(other.stack);
    // It stands for the shared proxy, which belongs to no site.
    await site.type(`docker network connect shop-heig ${ids.s1}`);
    await site.type("rm -r FOLDER .pulumi-state");
    expect(await site.fail(`${START} --stack prod`)).toMatch(/passphrase[^]*It can be in a backup/);

    const [saveVariables, saveSecrets, createPassphrase, select, setSecret] = WITHOUT_STATE;
    await site.type(saveVariables, saveSecrets);
    site.edit("infra/Pulumi.prod.yaml", /^encryptionsalt: .*\n/m, "");
    site.edit("infra/Pulumi.prod.yaml", /^.*:appSecrets:\n.*\n +secure: .*\n/m, "");
    await site.type(
      createPassphrase,
      select.replace("dev", "prod"),
      setSecret.replaceAll("NAME", "token"),
    );
    const refusal = await site.fail(START);
    expect(refusal).toContain("does not record it");
    expect(refusal).not.toContain("passphrase");

    await site.type(listRemovalCommands().join("\n"));
    expect(await site.readPage()).toMatch(/<h1>Second[^]*first.txt/);
    expect(await readCertificate()).toBe(certificate);
    expect(await site.type("docker exec shop-s1 cat /run/secrets/token")).toBe("t0ken");
    expect(await readIds(other.stack)).toEqual(ids);
    expect(await other.run("status")).toMatchObject({ code: 0 });
  });

  test.step("clean works right after a rename", async () => {
    await site.type("npx pulumi stack rename production", `${CLEAN} --certificates`);
    expect(await site.type("docker ps -q --filter name=shop-ha")).toBe("");
    expect(await site.type("docker volume ls -q --filter name=shop-heig-c")).toBe("");
    // Only the lost state knew the versions from before.
    expect((await listTags()).filter((tag) => !tag.includes(".previous"))).toEqual([]);
  });
});

test("the manual frees a lab that 0.4.0 has updated after a rename, and destroy works", async () => {
  const lab = await LabCheckout.create("e2e-stuck");
  const stack = "e2e-stuck-renamed";
  try {
    await lab.configure("nodeCount", 1);
    const released = asReleased(lab, "12d61bff");
    await released.up();
    await lab.succeed("stack", "rename", stack);
    const file = `Pulumi.${stack}.yaml`;
    symlinkSync(join(lab.folder, file), join(released.folder, file));
    const { output } = await released.pulumi("up", "--yes", "--skip-preview", "--stack", stack);
    expect(output).toContain("heig-closed: volume is in use");

    const inVolume = (command: string) =>
      runInContainer(lab.container("ha"), [command, "/var/lib/closed/.kept"], { user: "haproxy" });
    expect(await inVolume("touch")).toMatchObject({ exitCode: 0 });
    const commands = commandsIn("CHANGELOG.md", "0.5.0");
    const result = await lab.shell(commands.join("\n").replaceAll("npx ", "tools/pulumi/bin/"));
    expect(result).toEqual({
      code: 0,
      output: expect.stringContaining("The site is up") as string,
    });
    expect(await inVolume("ls")).toMatchObject({ exitCode: 0 });
    await lab.succeed("stack", "rename", lab.stack);
    await lab.up();
    await lab.succeed("destroy", "--yes", "--skip-preview");
    expect(await lab.leftovers()).toEqual([]);
  } finally {
    await removeObjects(engine, stack);
    await lab.remove();
  }
});
