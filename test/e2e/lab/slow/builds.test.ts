/** The builds of a site with a Dockerfile, on the Docker provider that this machine has. */
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { readPlatform } from "../../../../lib/engine/connect";
import { LabCheckout } from "../../../support/lab/checkout";
import { get, portOf } from "../../../support/lab/observe";
import { buildServiceCommand, readScript } from "../../../support/servers/perl";

const DOCKERFILE = `FROM debian:trixie-slim
COPY http.pl build.sh /
RUN sh /build.sh
CMD ["perl", "/http.pl", "--append", "/version", "version"]
`;

let lab: LabCheckout;
beforeEach(async () => {
  lab = await LabCheckout.create("e2e-builds");
  mkdirSync(join(lab.folder, "app"));
  write("Dockerfile", DOCKERFILE);
  write("http.pl", readScript("http.pl"));
  write("build.sh", "echo first >/version");
  await lab.configure("app", "app");
  await lab.configure("appPort", 8000);
  await lab.configure("nodeCount", 1);
});
afterEach(() => lab.remove(`${lab.stack}-app`));

const write = (name: string, text: string) => writeFileSync(join(lab.folder, "app", name), text);
const readPage = async () => (await get(portOf(lab, "httpPort"))).body;

test("an edit beside a dangling link is deployed, and the next preview is empty", async () => {
  symlinkSync("/run/missing/dotenv", join(lab.folder, "app/.env"));
  await lab.up();
  write("build.sh", "echo second >/version");
  await lab.up();
  expect(await readPage()).toContain("second");
  await lab.succeed("preview", "--expect-no-changes", "--stack", lab.stack);
});

test("start and up --diff show the last lines of a failed build", async () => {
  write("build.sh", "seq -f 'compiling file %g.' 500; echo 'Cannot find name totl.'; exit 2");
  const { code, output } = await lab.run("start");
  expect(code).not.toBe(0);
  expect(output.match(/Cannot find name totl/g)).toHaveLength(1);
  expect(output).not.toContain("compiling file 1.");
  const plain = await lab.pulumi("up", "--yes", "--diff", "--stack", lab.stack);
  expect(plain.output).toContain("Cannot find name totl");
});

describe("with another platform in DOCKER_DEFAULT_PLATFORM", () => {
  beforeEach(() => {
    process.env.DOCKER_DEFAULT_PLATFORM = "linux/s390x";
  });
  afterEach(() => {
    delete process.env.DOCKER_DEFAULT_PLATFORM;
  });

  test("the nodes of a Dockerfile start", async () => {
    await lab.up();
    expect(await readPage()).toContain("first");
  });

  test("the relay of a compose file starts", async () => {
    // The services name the engine's platform, so that the test needs no emulator.
    const common = { image: "debian:trixie-slim", platform: await readPlatform(), init: true };
    const web = { ...common, command: buildServiceCommand("http.pl", "first") };
    const caller = { ...common, command: "sleep 1d" };
    write("compose.yaml", JSON.stringify({ name: `${lab.stack}-app`, services: { web, caller } }));
    await lab.configure("app", "app/compose.yaml");
    await lab.configure("appService", "web");
    await lab.up();
    expect(await readPage()).toContain("first");
    expect((await lab.container("ha-relay").inspect()).State.Running).toBe(true);
  });
});
