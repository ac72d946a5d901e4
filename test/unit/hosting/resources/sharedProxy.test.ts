/** What a preview says about the shared proxy. */
import { diffTriggers } from "../../../../lib/provider/diff";
import { sharedProxyResource } from "../../../../hosting/resources/sharedProxy";
import { SHARED_PROXY_LABEL } from "../../../../lib/engine/labels";
import { UNKNOWN, type Context } from "../../../../lib/provider/resourceType";

/** For each image: when it was built, when it installed HAProxy, and when its base image installed packages. */
const mockImages: Record<string, number[]> = {
  running: [20, 20, 20],
  rebuilt: [30, 30, 30],
  "from the cache": [30, 20, 20],
  "from an older cache": [30, 10, 10],
  "on an older base": [30, 30, 10],
};
const mockProxy = { Image: "running", Config: { Labels: { [SHARED_PROXY_LABEL]: "2" } } };

jest.mock("../../../../lib/engine/connect", () => ({
  connectDocker: () => ({
    getContainer: () => ({ inspect: () => Promise.resolve(mockProxy) }),
    getImage: (id: string) => ({
      history() {
        const steps = ["COPY rootfs/ /", "RUN apt-get install haproxy", "RUN apt-get install s6"];
        return Promise.resolve(
          steps.map((CreatedBy, i) => ({ CreatedBy, Created: mockImages[id][i] })),
        );
      },
    }),
  }),
}));
jest.mock("../../../../lib/engine/exec", () => ({
  runInContainer: () => Promise.resolve({ stdout: '# {"names":["blog.example"]}\n' }),
}));

type Inputs = Parameters<NonNullable<typeof sharedProxyResource.diff>>[0];
const entryWith = (__image: string, version: number) =>
  ({ container: "sites-80-443", names: ["shop.example"], version, __image }) as Inputs;

async function preview(olds: Inputs | undefined, declared: Inputs) {
  const news = await sharedProxyResource.check!(declared, olds);
  const warnings: string[] = [];
  const context = { log: (_, message) => void warnings.push(message) } as Context;
  void sharedProxyResource.begin!(news, context);
  const changes = olds && (await sharedProxyResource.diff!(olds, news));
  return { news, warnings, changes: { ...changes, ...diffTriggers(sharedProxyResource, news) } };
}

test.each([
  ["rebuilt", 2, "sharePorts: this update replaces"],
  [UNKNOWN, 2, "sharePorts: if the build installs newer packages, this update replaces"],
  ["from an older cache", 3, "sharePorts: this update replaces"],
  [UNKNOWN, 3, "sharePorts: this update replaces"],
])("the image %s of version %i is announced, with all sites", async (image, version, text) => {
  const { changes, warnings } = await preview(entryWith("last", 2), entryWith(image, version));
  expect(changes).toHaveProperty("replacesProxy");
  expect(warnings).toEqual([expect.stringMatching(`^${text} .*: blog.example, shop.example$`)]);
});

test.each([
  ["from the cache", 2],
  ["from an older cache", 2],
  ["on an older base", 2],
  ["rebuilt", 1],
  [UNKNOWN, 1],
])("the image %s of version %i leaves the proxy alone", async (image, version) => {
  const olds = entryWith("last", version);
  const { changes, warnings } = await preview(olds, entryWith(image, version));
  expect(changes).not.toHaveProperty("replacesProxy");
  expect(warnings).toEqual([]);
});

test("a site that joins interrupts the others only for a newer version", async () => {
  expect((await preview(undefined, entryWith("rebuilt", 2))).warnings).toEqual([]);
  expect((await preview(undefined, entryWith("rebuilt", 3))).warnings).toHaveLength(1);
});

test("the update after a replacement has no change", async () => {
  const { news } = await preview(entryWith("last", 2), entryWith("rebuilt", 2));
  expect((await preview(news, entryWith("rebuilt", 2))).changes).toEqual({});
});
