import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { closeSite, readOutagePage } from "../../../images/ha/src/closed";
import { paths } from "../../../images/ha/src/paths";
import type { Gap } from "../../../lib/haproxy/accessGaps";
import { readPage, requireAllPaths } from "../../../tools/close";

type Mocks = typeof import("../../support/configuratorMocks");
jest.mock("../../../images/ha/src/paths", () =>
  jest.requireActual<Mocks>("../../support/configuratorMocks").mockablePaths(),
);

const folder = mkdtempSync(join(tmpdir(), "close-"));
const file = join(folder, "page.html");
afterAll(() => rmSync(folder, { recursive: true }));

test.each([
  ["a missing file", undefined, "no such file"],
  ["an empty file", " \n", "empty"],
  ["a picture or another encoding", Buffer.from("für", "latin1"), "another encoding"],
  ["a file that is too large", "a".repeat(2 ** 20 + 1), "1048577 bytes"],
])("%s is refused as the page of a closed site", (_, content, reason) => {
  if (content !== undefined) writeFileSync(file, content);
  expect(() => readPage(file)).toThrow(reason);
});

test("while no node serves, visitors get the owner's page, unless it is too large for HAProxy", async () => {
  for (const key of ["closed", "master", "page", "plainPage"] as const) {
    Object.assign(paths, { [key]: join(folder, key) });
  }
  writeFileSync(paths.plainPage, "plain");
  const close = { do: "close", page: "plain", isPlain: true } as const;
  expect(await closeSite(close)).toMatch(/^\w{32}$/);
  expect(await readOutagePage()).toBe("plain");
  expect(await closeSite({ do: "page", page: "own" })).toBeUndefined();
  await closeSite(close);
  expect(await readOutagePage()).toBe("own");
  await closeSite({ do: "close", page: "a".repeat(30_001) });
  expect(await readOutagePage()).toBe("plain");
});

describe("close, and close --if-down,", () => {
  const refusals = (recorded: object) =>
    [false, true].map((isForOutage) => {
      try {
        requireAllPaths(recorded, isForOutage);
        return "";
      } catch (error) {
        return (error as Error).message;
      }
    });
  const NAMED = expect.stringMatching(/^nothing was changed.*\n {2}a path\n/) as string;

  test.each<[Gap["kind"], string[]]>([
    ["bypass", [NAMED, ""]],
    ["page", [NAMED, NAMED]],
    ["address", ["", ""]],
  ])("on a site with a gap of the kind %s", (kind, expected) => {
    expect(refusals({ proxy: { gaps: [{ kind, text: "a path" }] } })).toEqual(expected);
  });

  test("need an update first if an earlier version has deployed a proxy", () => {
    const ports = [{ target: 80, published: "80" }];
    const site = (other: object) => ({
      proxy: {},
      services: { web: "web", services: { web: { image: "web", ports }, other } },
    });
    const update = expect.stringMatching(/through other .*npx pulumi up$/) as string;
    expect(refusals(site({ image: "nginx", ports }))).toEqual([update, update]);
    expect(refusals(site({ image: "postgres" }))).toEqual(["", ""]);
  });
});
