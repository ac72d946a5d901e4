import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import {
  closeSite,
  findClosedSince,
  pageServer,
  readOutagePage,
  reopenSite,
} from "../../../images/ha/src/closed";
import { paths } from "../../../images/ha/src/paths";
import type { Gap } from "../../../lib/haproxy/accessGaps";
import { readPage, requireAllPaths } from "../../../tools/close";
import { get } from "../../support/lab/observe";

type Mocks = typeof import("../../support/mocks/configuratorMocks");
jest.mock("../../../images/ha/src/paths", () =>
  jest.requireActual<Mocks>("../../support/mocks/configuratorMocks").mockablePaths(),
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

describe("the maintenance page and the outage page", () => {
  const volume = join(folder, "closed");
  const LARGE = "a".repeat(30_001);
  const close = (page?: string) => () =>
    closeSite({ do: "close", page: page ?? "plain", isPlain: !page });
  const ifDown = (page?: string) => () =>
    closeSite({ do: "page", page: page ?? "plain", isPlain: !page });
  /** Earlier releases stored the page of either command in this one file of the volume. */
  const storedEarlier = (page: string) => () => writeFile(join(volume, "page.html"), page);

  beforeAll(async () => {
    for (const [key, path] of Object.entries(paths)) {
      Object.assign(paths, { [key]: path.replace("/var/lib/closed", volume) });
    }
    Object.assign(paths, { master: join(folder, "master"), plainPage: join(folder, "plain") });
    writeFileSync(paths.plainPage, "plain");
    await once(pageServer.listen(0, "127.0.0.1"), "listening");
  });
  afterAll(() => pageServer.close());
  beforeEach(() => {
    rmSync(volume, { recursive: true, force: true });
    mkdirSync(volume);
  });

  test.each<[string, (() => Promise<unknown>)[], string, string]>([
    ["no page", [close()], "plain", "plain"],
    ["only a maintenance page", [close("work")], "work", "work"],
    ["only a maintenance page, too large for HAProxy", [close(LARGE)], LARGE, "plain"],
    ["only an outage page", [ifDown("down"), close()], "down", "down"],
    ["the outage page first", [ifDown("down"), close("work")], "work", "down"],
    ["the outage page, then a large page", [ifDown("down"), close(LARGE)], LARGE, "down"],
    ["the maintenance page first", [close("work"), ifDown("down")], "work", "down"],
    ["a plain page first", [close(), ifDown(), close("work")], "work", "work"],
    ["new pages", [ifDown("a"), close("b"), ifDown("down"), close("work")], "work", "down"],
    [
      "both pages, then neither",
      [ifDown("down"), close("work"), reopenSite, ifDown(), close()],
      "work",
      "down",
    ],
    ["an earlier release's page", [storedEarlier("old"), close()], "old", "old"],
    ["that page, then a maintenance page", [storedEarlier("old"), close("work")], "work", "old"],
  ])("with %s", async (_, commands, maintenance, outage) => {
    for (const run of commands) await run();
    const { port } = pageServer.address() as AddressInfo;
    expect(await get(port)).toEqual({ status: 503, body: maintenance });
    expect(await readOutagePage()).toBe(outage);
  });

  test("only the maintenance page closes the site", async () => {
    expect(await ifDown("down")()).toBeUndefined();
    expect(findClosedSince()).toBeUndefined();
    expect(await close("work")()).toMatch(/^\w{32}$/);
    expect(findClosedSince()).toBeDefined();
  });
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
