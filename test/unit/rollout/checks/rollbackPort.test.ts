import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DEFAULTS, type LabConfig } from "../../../../lib/settings/labConfig";
import { parseStackState } from "../../../../lib/state/stackState";
import { listRollbackPortWarnings } from "../../../../rollout/checks/rollbackPort";
import { LAB } from "../../../support/data/labConfig";
import { planFromFiles } from "../../../support/data/planFromFiles";

jest.mock("../../../../hosting/compose/read", () => ({
  findComposeFile: (app: string) => (app === "compose.yaml" ? { folder: "/shop" } : undefined),
  readCompose: () => ({
    model: {
      name: "shop",
      services: {
        web: { image: "web", expose: ["8080"] },
        api: { image: "api", expose: ["9090"] },
      },
    },
    warnings: [],
  }),
}));

const folder = mkdtempSync(join(tmpdir(), "rollback-port-"));
writeFileSync(join(folder, "Dockerfile"), "FROM nginx\n");
afterAll(() => rmSync(folder, { recursive: true }));

const health = { path: "/", status: "200" };
const versionWith = (port: number) => ({ image: "old", hasAgent: false, port, health });

const COMPOSE = { app: "compose.yaml", appService: "web", routes: { api: "/api" } };
const DOCKERFILE = { app: folder, appPort: 8080 };

function listWarnings(change: Partial<LabConfig>, released = "new", hidden = {}): string[] {
  const config = { ...LAB, appEnv: {}, appPort: DEFAULTS.appPort, ...change };
  const resources = [
    { urn: "release", type: "lab:index:Release", outputs: { image: released, __settings: {} } },
    { urn: "summary", type: "lab:index:Summary", outputs: { __sources: { settings: { hidden } } } },
  ];
  const recorded = parseStackState(resources, "dev");
  return listRollbackPortWarnings({ config, topology: planFromFiles(config) }, recorded);
}

test.each<[string, Partial<LabConfig>, RegExp[]]>([
  ["no rollback", COMPOSE, []],
  ["the same port", { ...COMPOSE, rollback: versionWith(8080) }, []],
  [
    "another port",
    { ...COMPOSE, rollback: versionWith(8000) },
    [/version listened on port 8000, .* uses 8080.* from the compose file, restore port 8000/],
  ],
  [
    "another port of a routed service",
    { ...COMPOSE, rollback: { ...versionWith(8080), services: { api: versionWith(9000) } } },
    [/version of api listened on port 9000, .* uses 9090/],
  ],
  [
    "a PORT that overrides the compose file",
    { ...COMPOSE, appEnv: { PORT: "8080" }, rollback: versionWith(8000) },
    [/the compose file and the setting appEnv/],
  ],
  ["a Dockerfile, which gets the earlier PORT", { ...DOCKERFILE, rollback: versionWith(8000) }, []],
  [
    "a Dockerfile with variables",
    { ...DOCKERFILE, appEnv: { LISTEN: ":8080" }, rollback: versionWith(8000) },
    [/from the setting appEnv, restore port 8000/],
  ],
])("the warnings for %s", (_case, change, expected) => {
  expect(listWarnings(change)).toEqual(
    expected.map((text): unknown => expect.stringMatching(text)),
  );
});

test("the warning ends once this rollback has succeeded", () => {
  const change = { ...COMPOSE, rollback: versionWith(8000) };
  // Half a release is undone with the released version.
  expect(listWarnings(change, "old")).toHaveLength(1);

  const hidden = { rollback: "digest" };
  expect(listWarnings(change, "old", hidden)).toEqual([]);
  expect(listWarnings(change, "another earlier version", hidden)).toHaveLength(1);
});
