/** What the first deployment says about the containers that Docker Compose already runs. */
import { dirname, basename, join, relative } from "node:path";
import { checkOriginals } from "../../../../hosting/checks/originals";
import type { ComposeModel, Service } from "../../../../hosting/compose/model";
import { explainChangedValues } from "../../../../hosting/migration/remedy";

const folder = dirname(process.cwd());
const file = { folder, path: join(folder, "compose.yaml") };
const WEB: Service = { image: "shop:1", environment: { KEY: "a8$k2x", MODE: "live" } };
const toModel = (web: Service) => ({ name: "shop", services: { web } }) as ComposeModel;

/** The files with which the container was started, and what Compose reads from them today. */
let mockStarted: { files: string[]; model: ComposeModel };

jest.mock("../../../../hosting/compose/read", () => ({
  listReadFiles: ({ path }: { path: string }) => [path],
  readWithOptions: () => mockStarted.model,
}));
jest.mock("../../../../lib/engine/connect", () => {
  const listContainers = async () => {
    const Labels = {
      "com.docker.compose.project": "shop",
      "com.docker.compose.project.config_files": mockStarted.files.join(),
      "com.docker.compose.service": "web",
    };
    return [{ Id: "1", Image: "shop:1", Labels, State: "running" }];
  };
  const Config = { Image: "shop:1", Env: ["KEY=a8$k2x", "MODE=live"] };
  const inspect = async () => ({ Config, HostConfig: {}, Mounts: [] });
  const docker = {
    getContainer: () => ({ inspect }),
    listContainers,
    listVolumes: async () => ({}),
  };
  return { connectDocker: () => docker };
});

/** @returns the refusal; empty if the switch is allowed */
function check(web: Service, started = { files: [file.path], model: toModel(web) }) {
  mockStarted = started;
  return checkOriginals({ file, model: toModel(web), webServices: ["web"] }).then(
    () => "",
    ({ message }: Error) => message,
  );
}

const withVariables = (variables: object) => ({
  ...WEB,
  environment: { ...WEB.environment, ...variables },
});

test("the same service passes, also with an added variable", async () => {
  expect(await check(WEB)).toBe("");
  expect(await check(withVariables({ NEW: "1" }))).toBe("");
});

test.each([
  ["environment.MODE", withVariables({ MODE: "test" })],
  ["image", { ...WEB, image: "shop:2" }],
])("a changed %s is refused, and the remedy deploys all of the files", async (key, web) => {
  const refusal = await check(web);
  expect(refusal).toContain(`  web: ${key}\n`);
  expect(refusal).toContain("`up -d --build`");
  expect(refusal).not.toMatch(/--no-deps|--force-recreate|single quotes/);
});

test("a changed value with a dollar sign gets quotes as its remedy, and is not shown", async () => {
  const refusal = await check(withVariables({ KEY: "a8", MODE: "test" }));
  expect(refusal).toMatch(/`\$` in KEY,[^]*single quotes/);
  expect(refusal).not.toMatch(/a8|k2x/);
  expect(refusal).toContain("builds it from another variable");
});

test("a value with a dollar sign that was changed on purpose has a way out, after the quotes", async () => {
  const refusal = await check(withVariables({ KEY: "new" }));
  expect(refusal).toMatch(/Recreate no container.*\nOnly if .* on purpose.*\n.*`up -d --build`/);
});

test.each([{ MODE: "test" }, { KEY: "new" }])(
  "development containers are named before any advice to write %j into a file",
  async (variables) => {
    const [before] = (await check(withVariables(variables))).split(".env");
    expect(before).toContain("only for development, change no file");
  },
);

describe("the advice names the ignore file that Docker reads", () => {
  const project = process.cwd();
  const own = basename(project);
  const above = dirname(folder);
  const listSteps = (refusal: string) => refusal.match(/Add the .*/g) ?? [];

  test.each([
    [
      "the compose file's folder",
      folder,
      [`Add the line ${own} to ${join(folder, ".dockerignore")}.`],
    ],
    [
      "its parent",
      above,
      [`Add the line ${relative(above, project)} to ${join(above, ".dockerignore")}.`],
    ],
    ["a folder without the project", join(project, "docs"), []],
  ])("for a build in %s", async (_, context, expected) => {
    const web = { ...withVariables({ MODE: "test" }), build: { context } };
    expect(listSteps(await check(web))).toEqual(expected);
  });

  test("a project beside the compose file keeps that folder in the build", () => {
    const contexts = [{ folder: "..", dockerfile: "../Dockerfile" }];
    expect(listSteps(explainChangedValues(project, [], contexts).join("\n"))).toEqual([
      `Add the lines ${own}/.pulumi-state and ${own}/node_modules to ${join(folder, ".dockerignore")}.`,
    ]);
  });
});

test("a site from other files is refused, with a way out for containers that are not the site", async () => {
  const files = [file.path, join(folder, "compose.dev.yaml")];
  const refusal = await check(WEB, { files, model: toModel({ ...WEB, restart: "no" }) });
  expect(refusal).toContain("  web: restart\n");
  expect(refusal).toContain("COMPOSE_FILE=compose.yaml:compose.dev.yaml");
  expect(refusal).toMatch(/only for development.*\n.*"If the switch is refused"/);
  expect(refusal).not.toMatch(/\bdown\b/);
});
