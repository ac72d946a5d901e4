/** The upgrade of a site with `domain` from 0.3.0, whose default health check requested http://localhost/. */
import { cpSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { createTestCertificate } from "../../../support/data/certificate";
import { scenario } from "../../../support/jest/scenario";
import { LabCheckout } from "../../../support/lab/checkout";
import { identity, portOf, visit } from "../../../support/lab/observe";
import { APP } from "../../../support/projects/smallServices";
import { asReleased } from "../../../support/releases/release";

const PROJECT = "e2e-visitor-shop";

let lab: LabCheckout;
afterAll(() => lab.remove(PROJECT));

const httpsPort = () => portOf(lab, "nodePorts") + 19;
const write = (file: string, text: string) => writeFileSync(join(lab.folder, PROJECT, file), text);
const readVersion = async () => (await visit(httpsPort(), "shop.test", "/cart")).body;
const update = () => lab.pulumi("up", "--yes", "--skip-preview", "--stack", lab.stack);

async function readCheck(): Promise<string> {
  const state = await lab.succeed("stack", "export", "--stack", lab.stack);
  return /hdr host [\w.:]+ hdr x-forwarded-proto \w+/.exec(state)![0];
}

scenario("a site of 0.3.0 gets the health check of a visitor", (test) => {
  test.step("0.3.0 deploys three versions, the last with a home page that fails over HTTPS", async () => {
    lab = await LabCheckout.create("e2e-visitor");
    const folder = join(lab.folder, PROJECT);
    cpSync(join(__dirname, "../../../support/realApps/smallServices"), folder, { recursive: true });
    const web = { ...APP, expose: [8000], volumes: ["data:/data"] };
    write("compose.yaml", JSON.stringify({ services: { web }, volumes: { data: {} } }));
    const onlyHttps = '500 if self.headers["x-forwarded-proto"] == "https" and';
    lab.edit(`${PROJECT}/app/server.py`, "500 if", onlyHttps);
    await lab.configure("app", join(folder, "compose.yaml"));
    await lab.configure("nodeCount", 1);
    await lab.configure("readyTimeout", 20);
    await lab.configure("domain", "shop.test");
    await lab.configure("httpsPort", httpsPort());
    await lab.configureSecret("tlsCertificate", createTestCertificate("shop.test"));
    for (const version of ["1", "2", "3"]) {
      write("app/version", version);
      if (version === "3") write("app/broken", "/?health-check");
      await asReleased(lab, "ab44be5e").up();
    }
  });

  test.step("the upgrade fails, names the settings of the old check, and keeps the site up", async () => {
    const node = await identity(lab, "s1");
    const { code, output } = await update();
    expect(output).toMatch(/returned 500[^]*set healthHost localhost\n.*set healthProtocol http\n/);
    expect(code).toBe(1);
    expect(await identity(lab, "s1")).toEqual(node);
    expect(await readVersion()).toBe("3");
  });

  test.step("after a rejected release, the node returns with the check that it has passed", async () => {
    write("app/version", "4");
    const { output } = await update();
    expect(output).toContain("Serving now: s1 (previous version).");
    expect(output).toContain("set healthHost localhost");
    expect(await readVersion()).toBe("3");
  });

  test.step("a rollback to a version of 0.3.0 gets the new check", async () => {
    expect((await lab.run("rollback", "--yes")).output).toContain("nothing to undo");
    expect(await lab.run("rollback", "--yes")).toMatchObject({ code: 0 });
    expect(await readVersion()).toBe("2");
    expect(await readCheck()).toBe(`hdr host shop.test:${httpsPort()} hdr x-forwarded-proto https`);
  });

  test.step("the two settings restore the old check, also in a rollback", async () => {
    await lab.configure("healthHost", "localhost");
    await lab.configure("healthProtocol", "http");
    expect(await lab.run("rollback", "--yes")).toMatchObject({ code: 0 });
    expect(await readVersion()).toBe("1");
    expect(await readCheck()).toBe("hdr host localhost hdr x-forwarded-proto http");
  });

  test.step("the upgrade of a working site replaces no node", async () => {
    await lab.succeed(
      "config",
      "rm-all",
      "healthHost",
      "healthProtocol",
      "rollback",
      "--stack",
      lab.stack,
    );
    write("app/broken", "");
    await asReleased(lab, "ab44be5e").up();
    expect(await readCheck()).toContain("localhost");
    const node = await identity(lab, "s1");
    await lab.up();
    expect(await identity(lab, "s1")).toEqual(node);
    expect(await readCheck()).toContain("shop.test");
    await lab.succeed("preview", "--expect-no-changes", "--stack", lab.stack);
  });
});
