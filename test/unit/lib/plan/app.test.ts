import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isOnBase } from "../../../../lib/plan/app";
import { readApps } from "../../../../hosting/apps";
import type { LabConfig } from "../../../../lib/settings/labConfig";
import { LAB } from "../../../support/data/labConfig";

test.each([
  ["the variable BASE", "ARG BASE\nFROM ${BASE}\nCOPY . /app\n", true],
  ["the variable BASE without braces", "ARG BASE\nfrom $BASE as app\n", true],
  ["another image", "FROM python:3.13-slim\n", false],
  ["another image after a stage on the base", "FROM ${BASE} AS build\nFROM nginx\n", false],
  ["a stage on the base", "FROM ${BASE} AS tools\nFROM --platform=$BUILDPLATFORM tools\n", true],
  ["a variable with a similar name", "FROM ${BASE_IMAGE}\n", false],
  ["an empty Dockerfile", "", false],
])("recognizes an application on the lab's base image: %s", (_what, dockerfile, expected) => {
  expect(isOnBase(dockerfile)).toBe(expected);
});

describe("an application in a folder", () => {
  let app: string;
  beforeEach(() => {
    app = mkdtempSync(join(tmpdir(), "app-"));
  });
  afterEach(() => rmSync(app, { recursive: true }));
  const read = (change: Partial<LabConfig> = {}, from = "python:3.13-slim") => {
    writeFileSync(join(app, "Dockerfile"), `FROM ${from}\n`);
    return readApps({ ...LAB, app, ...change })[0].app;
  };

  test("is healthy if it returns a status below 500, unless healthPath is set", () => {
    const health = { path: "/?health-check", status: "100-499" };
    expect(read()).toMatchObject({ folder: app, hasAgent: false, health });
    const ready = { path: "/ready", status: "200-299" };
    expect(read({ healthPath: "/ready" })).toMatchObject({ health: ready });
  });

  const health = { path: "/", status: "200" };
  const rollback = { image: "sha256:1", hasAgent: false, port: 9000, health };
  test.each<[Partial<LabConfig>, service: object]>([
    [{ appPort: 8000 }, { environment: { PORT: "8000", COLOUR: "blue" }, mem_limit: "300m" }],
    [{ appSecrets: { key: "x" } }, { configs: [{ target: "/run/secrets/key" }] }],
    [{ rollback }, { environment: { PORT: "9000" } }],
  ])("with %j, Docker Compose gets the service %j", (change, service) => {
    expect(read(change).node).toMatchObject({ service });
  });

  test("is not run by Docker Compose if it uses the lab's base image", () => {
    expect(read({}, "${BASE}").node).toBeUndefined();
  });

  test("shares no Compose project with a site that has another namePrefix", () => {
    const prefixes = ["", "a.b", "a_b", "a__b", "a-b", "a.b."];
    const names = prefixes.map((namePrefix) => read({ namePrefix }).node!.name);
    expect(new Set(names).size).toBe(prefixes.length);
    for (const name of names) expect(name).toMatch(/^[a-z0-9][a-z0-9_-]*$/);
  });

  test("is refused without a Dockerfile", () => {
    expect(() => readApps({ ...LAB, app })).toThrow(
      `app: got "${app}", expected a folder that contains a Dockerfile`,
    );
  });
});
