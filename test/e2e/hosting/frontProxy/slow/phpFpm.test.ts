/** Follows "PHP-FPM and uWSGI" of docs/switching.md with nginx and PHP-FPM. */
import { readFileSync } from "node:fs";
import { underLoads } from "../../../../support/traffic/load";
import { ManualReader } from "../../../../support/manual/manualReader";

const user = new ManualReader("e2e-fpm");
beforeAll(async () => {
  await user.create("phpFpm");
  await user.install();
  await user.run("echo node_modules >> .gitignore");
  await user.commit();
});
afterAll(() => user.removeSite());

/** @returns the output of the work */
async function expectNoLoss(work: () => Promise<string>): Promise<string> {
  let output = "";
  const options = { rate: 5, postRate: 1, expectedStatuses: { GET: 200, POST: 200 } };
  const [{ lost }] = await underLoads(
    [user.ports.httpPort],
    async () => void (output = await work()),
    options,
  );
  expect(lost).toEqual([]);
  return output;
}

test("init names the service that gets no rolling update", async () => {
  const output = (await user.init()).replace(/\s+/g, " ");
  expect(output).toContain("The nodes run the service nginx.");
  expect(output).toContain("app gets no rolling update, no checks and no rollback");
  await user.run("git clean -fd infra");
});

describe("with the guide's lines", () => {
  let initOutput: string;
  beforeAll(async () => {
    const [, lines] = /^```dockerfile\n([^]*?)^```/m.exec(
      readFileSync("docs/switching.md", "utf8"),
    )!;
    user.write({ Dockerfile: user.read("Dockerfile") + lines });
    user.edit("compose.yaml", / {2}nginx:[^]*?( {4}ports: .*\n)[^]*( {2}app:\n)/, "$2$1");
    await user.run("docker compose up -d --build --remove-orphans");
    initOutput = await user.init();
    await user.type("npx scaling-lab start");
  });

  test("the nodes serve PHP and the static files", async () => {
    expect(initOutput).toContain("The nodes run the service app.");
    expect(initOutput).not.toContain("warning");
    expect(await user.readPage()).toMatch(/^v1 /);
    expect((await user.get("/a.css")).body).toBe(user.read("public/a.css"));
  });

  test("a release and its rollback lose no request", async () => {
    user.edit("src/app.php", "v1", "v2");
    await expectNoLoss(() => user.type("npx pulumi up --skip-preview"));
    expect(await user.readPage()).toMatch(/^v2 /);
    await expectNoLoss(() => user.type("npx scaling-lab rollback --yes"));
    expect(await user.readPage()).toMatch(/^v1 /);
  });

  test("a release with a fatal error reaches no visitor, and the update shows the error", async () => {
    user.edit("src/app.php", "usleep", "usleap");
    await user.type("npx pulumi config rm rollback", "npx pulumi config set readyTimeout 20");
    const output = await expectNoLoss(() => user.fail("npx pulumi up --skip-preview"));
    expect(output).toContain("undefined function usleap");
    expect(await user.readPage()).toMatch(/^v1 /);
  });
});
