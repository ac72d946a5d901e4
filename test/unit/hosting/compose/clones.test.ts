/** What counts as a change between clones of a project. test/e2e/tools/slow/sharedState.test.ts deploys from two clones. */
import { tmpdir } from "node:os";
import { join } from "node:path";
import { checkMovedData } from "../../../../hosting/checks/mounts";
import { isNamedAfterClone } from "../../../../hosting/compose/clones";
import { readComposeSources } from "../../../../hosting/compose/sources";
import { digestValue } from "../../../../lib/state/digests";
import { listChangedSources } from "../../../../summary/sources";

afterEach(() => jest.restoreAllMocks());

test.each([
  ["myshop-2", "/code/My Shop-2", true],
  ["named-in-the-file", "/code/My Shop-2", false],
  ["blog", "/code/blog", false],
])("the project %s in %s is named after the clone: %s", (name, folder, expected) => {
  jest.spyOn(process, "cwd").mockReturnValue("/code/My Shop-2/infra");
  expect(isNamedAfterClone(name, folder)).toBe(expected);
});

describe("the summary names a changed build, but not its folder", () => {
  const readSources = (folder: string, context: string) => {
    const services = { web: { build: { context: join(folder, context) } } };
    return readComposeSources({ folder, model: { name: "shop", services } }, "/srv/shop");
  };
  test.each([
    ["current", readSources("/srv/shop", "web")],
    ["older", { shown: {}, hidden: { "web.build": digestValue({ context: "/srv/shop/web" }) } }],
  ])("with the %s form of the state", (_, recorded) => {
    expect(listChangedSources(recorded, readSources("/code/a/copy", "web"))).toEqual([]);
    expect(listChangedSources(recorded, readSources("/srv/shop", "api"))).toEqual(["web.build"]);
  });
});

test.each([
  ["the original exists", tmpdir(), {}, false, 1],
  ["the engine is on a server", "/only/there", { server: {} }, false, 1],
  ["the project was moved", "/gone", {}, false, 0],
  ["it is read-only", tmpdir(), {}, true, 0],
  ["the folder is the same", "/clone", { server: {} }, false, 0],
])("a relative bind mount, if %s", (_, deployed, engine, read_only, problems) => {
  const mounting = (source: string) => ({
    db: { volumes: [{ type: "bind", source, target: "/data", read_only }] },
  });
  const outputs = { __folder: deployed, __project: "shop", services: mounting(deployed) };
  const host = {
    engine,
    recorded: { resources: [{ type: "lab:index:ComposeServices", outputs }] },
  };
  const compose = { folder: "/clone", model: { name: "shop", services: mounting("/clone") } };
  expect(checkMovedData({ topology: { app: { compose } } } as never, host as never)).toHaveLength(
    problems,
  );
});
