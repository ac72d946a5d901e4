import { mkdirSync, mkdtempSync, rmSync, utimesSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import type { LabConfig } from "../../../lib/settings/labConfig";
import { listChangedFiles, readFileSources } from "../../../lib/state/fileSources";
import { listChangedSources, readSettingSources } from "../../../summary/sources";
import { LAB } from "../../support/data/labConfig";
import { findMarkers, markSetting, SECRET_KEYS } from "../../support/data/secrets";

describe("settings", () => {
  const listChanges = (change: Partial<LabConfig>, base: Partial<LabConfig> = {}) =>
    listChangedSources(
      readSettingSources({ ...LAB, nodeCount: 2, ...base }),
      readSettingSources({ ...LAB, nodeCount: 2, ...base, ...change }),
    );

  test.each<[Partial<LabConfig>, string[]]>([
    [{}, []],
    [{ nodeCount: 6 }, ["nodeCount 2 → 6"]],
    [{ healthPath: "/up" }, ['healthPath "" → /up']],
    [{ appEnv: { ...LAB.appEnv, LANGUAGE: "fr" } }, ["appEnv.LANGUAGE"]],
    [{ services: { api: { appPort: 9000 } } }, ["appPort.api"]],
    [{ domain: "shop.example", encrypted: new Set(["domain"]) }, ["domain"]],
  ])("%j", (change, expected) => {
    expect(listChanges(change)).toEqual(expected);
  });

  test("a site of your program has the names of its arguments", () => {
    expect(listChanges({ nodeCount: 3 }, { site: "shop" })).toEqual(["replicas 2 → 3"]);
  });

  test("a secret is named, but neither shown nor recorded", () => {
    const secrets = Object.fromEntries(SECRET_KEYS.map((key) => [key, markSetting(key)]));
    const changes = listChanges(secrets);
    expect(changes).toHaveLength(SECRET_KEYS.length);
    const recorded = JSON.stringify([changes, readSettingSources({ ...LAB, ...secrets })]);
    expect(findMarkers(recorded, SECRET_KEYS)).toEqual([]);
  });
});

describe("files", () => {
  let root: string;
  beforeEach(() => {
    root = mkdtempSync(join(tmpdir(), "sources-"));
  });
  afterEach(() => rmSync(root, { recursive: true }));

  const folders = () => [{ folder: root, name: "web", dockerfile: join(root, "Dockerfile") }];
  function write(path: string, text = ""): void {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    writeFileSync(join(root, path), text);
  }

  test("edited, added and removed files are named, but not ignored or touched ones", () => {
    write(".dockerignore", "notes\nDockerfile\n");
    for (const path of ["Dockerfile", "notes", "src/a.py", "src/b.py", "src/c.py"]) write(path);
    const recorded = readFileSources(folders());
    for (const path of ["Dockerfile", "notes", "src/a.py", "new"]) write(path, "edited");
    rmSync(join(root, "src/b.py"));
    utimesSync(join(root, "src/c.py"), 0, 0);
    expect(listChangedFiles(recorded, folders())).toEqual([
      "web/Dockerfile",
      "web/new",
      "web/src/a.py",
      "web/src/b.py",
    ]);
  });

  test("services that share a context with different ignore files have only their edits named", () => {
    write("api.Dockerfile.dockerignore", "pages\n");
    write("Dockerfile.dockerignore", "api.py\n");
    for (const path of ["Dockerfile", "api.Dockerfile", "api.py", "pages/index.html"]) write(path);
    const services = [...folders(), { ...folders()[0], dockerfile: join(root, "api.Dockerfile") }];
    const recorded = readFileSources(services);
    expect(listChangedFiles(recorded, services)).toEqual([]);
    write("pages/index.html", "edited");
    expect(listChangedFiles(recorded, services)).toEqual(["web/pages/index.html"]);
  });

  test("an ignored Dockerfile is named by its own path", () => {
    write(".dockerignore", "*Dockerfile\n");
    for (const path of ["Dockerfile", "api.Dockerfile"]) write(path, path);
    const services = [...folders(), { ...folders()[0], dockerfile: join(root, "api.Dockerfile") }];
    const recorded = readFileSources(services);
    write("api.Dockerfile", "edited");
    expect(listChangedFiles(recorded, services)).toEqual(["web/api.Dockerfile"]);
  });

  test("a large build context keeps the state small, and is named by its folders", () => {
    for (let i = 0; i < 1000; i++) write(`src/part${i % 10}/file${i}`);
    const recorded = readFileSources(folders());
    expect(JSON.stringify(recorded).length).toBeLessThan(1000);
    write("src/part3/file13", "edited");
    expect(listChangedFiles(recorded, folders())).toEqual(["web/src/part3"]);
  });
});

test.each([
  ["Lab", "nodeCount 2 → 3"],
  ["LoadBalancedSite", "replicas 2 → 3"],
] as const)("the preview of %s names its own argument", (siteType, expected) => {
  const read = (nodeCount: number) =>
    readSettingSources({ ...LAB, site: "x", siteType, nodeCount });
  expect(listChangedSources(read(2), read(3), siteType)).toEqual([expected]);
});
