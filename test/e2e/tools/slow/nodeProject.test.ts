/** Installs scaling-lab in a Node.js project with workspaces, whose Dockerfile runs `npm ci`. */
import { commandsIn } from "../../../support/manual/commandsIn";
import { ManualReader } from "../../../support/manual/manualReader";

async function createMonorepo(user: ManualReader): Promise<void> {
  await user.create("monorepo");
  await user.type(
    'tar -cf npm.tar -C "$(dirname "$(realpath "$(command -v npm)")")/../.." npm',
    "npm install --package-lock-only",
  );
}

describe("with the guide's commands", () => {
  const user = new ManualReader("e2e-node");
  const [install, , ...start] = commandsIn("docs/your-app.md", "Start");
  // The ids of the layers would depend on the build cache.
  const listFiles = (container: string) =>
    user.type(
      `docker exec ${container} find /repo -printf '%p %m\\n' -type f -exec sha256sum {} ';' | sort`,
    );
  let before: string;
  let initOutput: string;
  let startOutput: string;

  beforeAll(async () => {
    await createMonorepo(user);
    user.write({ ".dockerignore": ".dockerignore\n.git\n" });
    await user.commit();
    await user.type("docker compose up -d --build");
    before = await listFiles("shop-api-1");
    await user.type(install);
    initOutput = await user.init();
    startOutput = await user.type(...start);
  });
  afterAll(() => user.removeSite());

  test("the image has the same files as before", async () => {
    expect(before).toContain("/repo/apps/api/dist/main.mjs");
    expect(initOutput).not.toContain("warning");
    expect(startOutput).toMatch(/v1$/);
    expect(await listFiles("shop-s1")).toBe(before);
    expect(await user.run("git status --short")).toBe(" M .dockerignore\n?? infra/\n");
  });

  test("review sees the application above its folder", async () => {
    await user.commit();
    user.edit("apps/api/main.mjs", "v1", "v2");
    const review = await user.fail("npx scaling-lab review HEAD");
    expect(review).toContain("Replaces s1 in a rolling update. No interruption.");
    expect(review).toContain("../apps/api/main.mjs");
  });

  test("a slow start names readyTimeout, and the whole log of the rejected version stays", async () => {
    const program =
      "for (let i = 1; i <= 500; i++) console.log(`step ${i}`);\nsetInterval(() => {}, 1000);";
    user.write({ "apps/api/main.mjs": `${program}\nprocess.on("SIGTERM", () => process.exit());` });
    await user.type("npx pulumi config set readyTimeout 15");
    const output = await user.fail("npx pulumi up --skip-preview");
    expect(output).toMatch(/step 500\n.*has waited \d+ s.* config set readyTimeout/);
    const [, file] = /The full log of the new version: (\S+)/.exec(output)!;
    expect(await user.type(`grep -c ' step ' ${file}; stat -c %a ${file}`)).toBe("500\n600\n");
    expect(await user.type("npx scaling-lab logs api")).toContain(file);
    expect(await user.readPage()).toBe("v1");
    await user.type("npx scaling-lab clean --yes", `test ! -e ${file}`);
  });
});

describe("with scaling-lab in the application's package.json", () => {
  const user = new ManualReader("e2e-beside");
  beforeAll(() => createMonorepo(user));
  afterAll(() => user.removeSite());

  test("the site works, a build that installs the package names the remedy, and the remedy keeps the site", async () => {
    user.edit("Dockerfile", "npm ci", "npm ci --omit=dev");
    await user.type("npm install --save-dev git+URL");
    expect(await user.init()).not.toContain("warning");
    await user.type("npx scaling-lab start");
    const balancer = await user.startTimeOf("ha");

    user.edit("Dockerfile", " --omit=dev", "");
    user.edit("apps/api/main.mjs", "v1", "v2");
    expect(await user.type("npx pulumi preview")).toContain('read "Move to a separate folder"');
    expect(await user.follow("upgrading", "Move to a separate folder")).not.toContain(
      "also installs",
    );
    expect(await user.readPage()).toBe("v2");
    expect(await user.startTimeOf("ha")).toBe(balancer);
  });
});
