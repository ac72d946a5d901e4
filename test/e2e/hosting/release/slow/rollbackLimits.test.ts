/** Rollbacks that cannot work as they are: the port in the compose file has changed, or the image is gone. */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { scenario } from "../../../../support/jest/scenario";
import { engine, LabCheckout } from "../../../../support/lab/checkout";
import { get, portOf } from "../../../../support/lab/observe";
import { removeByPrefix } from "../../../../support/projects/realSite";
import { readScript } from "../../../../support/servers/perl";
import { underFewVisitors } from "../../../../support/traffic/fewVisitors";

let lab: LabCheckout;
afterAll(async () => {
  await removeByPrefix(lab.stack);
  await lab.remove();
});

const write = (name: string, text: string) => writeFileSync(join(lab.folder, "app", name), text);
const readPage = async () => (await get(portOf(lab, "httpPort"))).body;

const writeVersion = (name: string) =>
  write("Dockerfile", `FROM debian:trixie-slim\nCOPY http.pl /\nENV VERSION=${name}`);

function writePort(port: number): void {
  const command = `perl /http.pl --port ${port} {VERSION}`;
  const web = { build: ".", command, expose: [port], volumes: ["data:/data"] };
  const model = { name: `${lab.stack}-app`, services: { web }, volumes: { data: {} } };
  write("compose.yaml", JSON.stringify(model));
}

const WARNING = "the earlier version listened on port 8000, and the current one uses 8080";

scenario("a release has changed the port", (test) => {
  test.step("the rollback warns before its confirmation", async () => {
    lab = await LabCheckout.create("e2e-old-port");
    mkdirSync(join(lab.folder, "app"));
    write("http.pl", readScript("http.pl"));
    await lab.configure("app", join(lab.folder, "app/compose.yaml"));
    await lab.configure("nodeCount", 1);
    await lab.configure("readyTimeout", 10);
    writeVersion("first");
    writePort(8000);
    await lab.up();
    writeVersion("second");
    writePort(8080);
    await lab.up();
    const { output } = await lab.run("rollback");
    expect(output).toMatch(new RegExp(`${WARNING}[^]*it has to say 8000.*\\s+Nothing was changed`));
  });

  test.step("with either order, the only hint after its failure is to restore the port", async () => {
    for (const order of ["stop-first", "start-first"]) {
      await lab.configure("updateOrder", order);
      const { code, output } = await lab.run("rollback", "--yes");
      expect(code).toBe(1);
      expect(output).toContain(WARNING);
      expect(output).toContain("restore port 8000 in the compose file");
      expect(output).not.toMatch(/config set/);
      expect(await readPage()).toBe("second");
    }
  });

  test.step("with the port restored, it loses no request", async () => {
    await lab.configure("updateOrder", "stop-first");
    writePort(8000);
    const rollBack = async () => (await lab.run("rollback", "--yes")).output;
    const { lost, output } = await underFewVisitors(portOf(lab, "httpPort"), rollBack);
    expect(output).not.toContain("listened on port");
    expect(lost).toEqual([]);
    expect(await readPage()).toBe("first");
  });

  test.step("without the previous image, it refuses, and reverting the files works", async () => {
    const { Image } = await lab.container("s1").inspect();
    await lab.succeed("config", "rm", "rollback", "--stack", lab.stack);
    await lab.up();
    await engine.getImage(Image).remove({ force: true });
    const { code, output } = await lab.run("rollback", "--yes");
    expect(code).toBe(1);
    expect(output).toMatch(/no longer has the image \w+ of web, .*git revert/);
    writeVersion("first");
    await lab.up();
    expect(await readPage()).toBe("first");
  });
});
