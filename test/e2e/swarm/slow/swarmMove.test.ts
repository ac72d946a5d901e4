/** Follows "From one machine to several" in docs/swarm.md with the example site and a real PostgreSQL. */
import { readFileSync } from "node:fs";
import {
  listMachines,
  PASSWORD_FILE,
  REGISTRY,
  REGISTRY_USER,
  type SwarmMachine,
} from "../../../../workshop/machines/project";
import {
  expectNoMachines,
  portOf,
  removeMachines,
  runMachines,
} from "../../../support/engine/machines";
import { scenario } from "../../../support/jest/scenario";
import { eventually, get } from "../../../support/lab/observe";
import { commandsIn } from "../../../support/manual/commandsIn";
import { ExampleSite } from "../../../support/projects/exampleSite";
import { filesIn } from "../../../support/projects/userProject";

const HEADING = "From one machine to several";
const site = new ExampleSite("e2e-move");
let machines: SwarmMachine[];

beforeAll(async () => {
  await expectNoMachines();
  await runMachines([], "2");
  machines = await listMachines();
});
afterAll(async () => {
  await site.removeSite();
  await removeMachines(machines);
});

scenario("the example site moves to a Swarm", (test) => {
  test.step("its own stack refuses the move", async () => {
    await site.prepare();
    // The machines publish no port for HTTPS.
    site.edit("shop/settings.py", "SECURE_SSL_REDIRECT = True", "");
    await site.type(
      "npx scaling-lab start",
      `docker exec shop-db-1 psql -U postgres -c "insert into shop_upload values (1, 'first.txt', 'abc')"`,
    );
    const settings = site.read("infra/Pulumi.dev.yaml");
    site.configure({ orchestrator: "swarm" });
    expect(await site.fail("npx pulumi up")).toMatch(new RegExp(`no compose file.*${HEADING}`));
    site.write({ "infra/Pulumi.dev.yaml": settings });
  });

  test.step("the manual's commands move the web tier, the worker and the database's rows", async () => {
    const [{ dockerHost }] = machines;
    await site.run(`docker save e2e-fixture/postgres | docker -H ${dockerHost} load`);
    Object.assign(site.placeholders, {
      "ssh://me@m1": dockerHost,
      "==m1": "==machine1",
      "postgres:17": "e2e-fixture/postgres",
      "docker login": `<${PASSWORD_FILE} docker login --password-stdin`,
      "registry.example.com": REGISTRY,
      USER: REGISTRY_USER,
      registryPassword: `registryPassword <${PASSWORD_FILE}`,
      // With the nodes on the other machine, they reach the database through the overlay network.
      statsPassword:
        "statsPassword only-a-test; npx pulumi config set placement node.hostname==machine2",
    });
    const file = filesIn(readFileSync("docs/swarm.md", "utf8"))["stack.yaml"];
    site.write({ "infra/stack.yaml": site.adapt(file) });
    await site.type(commandsIn("docs/swarm.md", HEADING).join("\n"));
    site.env.DOCKER_HOST = dockerHost;
    await site.run(`docker logout ${REGISTRY}`);
    for (const { url } of machines)
      expect((await get(portOf(url))).body).toContain("first.txt: abc");
    expect(await site.run("docker service ls --filter name=data_worker")).toContain(" 1/1 ");
  });

  test.step("status and run name the machine of the nodes", async () => {
    expect(await site.type("npx scaling-lab status")).toMatch(/^s1 +serving .* machine2 *$/m);
    expect(await site.fail("npx scaling-lab run true")).toContain("s1 on machine2, s2 on machine2");
    expect(await site.fail("env -u DOCKER_HOST npx scaling-lab status")).toContain("DOCKER_HOST");
  });

  test.step("destroy changes nothing while other services use the network", async () => {
    const destroy = "npx pulumi destroy --yes --skip-preview";
    expect(await site.fail(destroy)).toMatch(/nothing was removed.*data_db, data_worker/);
    expect(await site.type("npx scaling-lab status")).toContain("No problems. 2 of 2");
    await site.type("docker stack rm data");
    await eventually(() => site.fail("docker stack ps data"));
    await site.type(destroy, "docker volume inspect data_db");
  });
});
