import { listEarlierVersions } from "../../../../lib/state/versions";
import { release } from "../../../../rollout/resources/release";
import type { Context } from "../../../../lib/provider/resourceType";

/** Names of the engine's images, by id. */
const mockImages = new Map<string, string[]>();
const mockUsed = new Set<string>();

jest.mock("../../../../lib/engine/connect", () => {
  const fail = (statusCode: number) => Object.assign(new Error(), { statusCode });
  const find = (id: string) => {
    const names = mockImages.get(id);
    if (!names) throw fail(404);
    return names;
  };
  const untag = (name: string) => {
    const owner = [...mockImages].find(([, names]) => names.includes(name));
    if (owner) owner[1].splice(owner[1].indexOf(name), 1);
    return owner !== undefined;
  };
  return {
    ...jest.requireActual<object>("../../../../lib/engine/connect"),
    connectDocker: () => ({
      listImages: async () => [...mockImages.values()].map((names) => ({ RepoTags: [...names] })),
      getImage: (id: string) => ({
        inspect: async () => ({ RepoTags: find(id) }),
        tag: async ({ repo: name }: Record<string, string>) => {
          find(id);
          untag(name);
          find(id).push(name);
        },
        remove: async () => {
          if (untag(id)) return;
          if (mockUsed.has(id)) throw fail(409);
          find(id);
          mockImages.delete(id);
        },
      }),
    }),
  };
});

/** Tags of the stacks `dev.x` and `dev.previous3`, and a tag that the user has added. */
const FOREIGN_TAGS = ["shop:dev.x.previous.api", "shop:dev.previous3", "shop:dev.current.backup"];

type State = NonNullable<Parameters<NonNullable<typeof release.apply>>[2]>;

async function deploy(version: string, last?: State, api?: string): Promise<State> {
  const built = [version, `balancer of ${version}`, ...(api ? [api] : [])];
  for (const id of built) if (!mockImages.has(id)) mockImages.set(id, []);
  const services = api ? { api: { image: api } } : undefined;
  const news = { image: version, __settings: { services }, __imageName: "shop:dev" } as State;
  news.__built = built;
  return { ...news, ...((await release.apply!(news, {} as Context, last)) as object) };
}

test("five earlier versions are kept, and older images only if they are in use or tagged", async () => {
  mockImages.set("image of another site", []);
  mockUsed.add("v2");
  let state: State | undefined;
  for (let i = 1; i <= 12; i++) {
    state = await deploy(`v${i}`, state);
    if (i === 3) mockImages.get("v3")!.push("shop:keep");
  }
  const earlier = ["v11", "v10", "v9", "v8", "v7"];
  expect(listEarlierVersions(state).map(({ image }) => image)).toEqual(earlier);
  const others = ["image of another site", "v2", "v3", "v12", "balancer of v12"];
  expect([...mockImages.keys()].sort()).toEqual([...earlier, ...others].sort());

  // After a rollback, the next rollback does not restore the version that the user has just abandoned.
  mockUsed.clear();
  state = await deploy("v9", state);
  expect(listEarlierVersions(state).map(({ image }) => image)).toEqual([
    "v8",
    "v7",
    "v12",
    "v11",
    "v10",
  ]);
  state = await deploy("v8", state);
  expect(listEarlierVersions(state)[0].image).toBe("v7");
  expect(mockImages.has("v2")).toBe(false);
});

test("a version consists of the images that served together, and a service's tags go with its route", async () => {
  mockImages.clear();
  mockImages.set("x", [...FOREIGN_TAGS]);
  let state = await deploy("web1");
  state = await deploy("web2", state, "api1");
  state = await deploy("web2", state, "api2");
  const images = listEarlierVersions(state).map(({ image, services }) => [
    image,
    services?.api.image,
  ]);
  expect(images.flat()).toEqual(["web2", "api1", "web1", undefined]);
  const names = () => Object.fromEntries([...mockImages].filter(([, tags]) => tags.length > 0));
  expect(names()).toEqual({
    x: [...FOREIGN_TAGS],
    web1: ["shop:dev.previous2"],
    web2: ["shop:dev.current", "shop:dev.previous"],
    api1: ["shop:dev.previous.api"],
    api2: ["shop:dev.current.api"],
  });

  state = await deploy("web2", state);
  expect(names()).toEqual({
    x: [...FOREIGN_TAGS],
    web1: ["shop:dev.previous"],
    web2: ["shop:dev.current"],
  });
  await release.delete!(state, {} as Context);
  expect(Object.keys(names())).toEqual(["x"]);
});

test("a version without its image stays in the record while an older one does, so that no rollback skips it", async () => {
  mockImages.clear();
  let state = await deploy("v1");
  state = await deploy("v2", state);
  state = await deploy("v3", state);
  mockImages.delete("v3");
  state = await deploy("v4", state);
  expect(listEarlierVersions(state).map(({ image }) => image)).toEqual(["v3", "v2", "v1"]);
  expect(mockImages.get("v2")).toEqual(["shop:dev.previous2"]);

  mockImages.delete("v1");
  mockImages.delete("v2");
  state = await deploy("v5", state);
  expect(listEarlierVersions(state).map(({ image }) => image)).toEqual(["v4"]);
});

describe("the commit of an image", () => {
  /** @param hash the commit that is checked out; undefined in a rollback, and without git */
  async function deployAt(image: string, hash: string | undefined, last?: State): Promise<State> {
    mockImages.set(image, mockImages.get(image) ?? []);
    const __checkedOut = hash ? [{ image, commit: { hash, subject: "" } }] : undefined;
    const news = { image, __settings: {}, __imageName: "named:dev", __checkedOut } as State;
    return { ...news, ...((await release.apply!(news, {} as Context, last)) as object) };
  }
  const hashesOf = ({ __commits = {} }: State) =>
    Object.entries(__commits).map(([image, { hash }]) => `${image} ${hash}`);

  test("is no reason for an update", async () => {
    const last = await deployAt("a", "1");
    const news = { ...last, __checkedOut: [{ image: "a", commit: { hash: "2", subject: "" } }] };
    expect(await release.diff!(last, news)).toEqual({});
  });

  test("stays while the image serves, and through a rollback", async () => {
    const first = await deployAt("a", "2", await deployAt("a", "1"));
    const rolledBack = await deployAt("a", undefined, await deployAt("b", "3", first));
    expect(hashesOf(rolledBack)).toEqual(["a 1", "b 3"]);
  });

  test("is not invented for an image of an older state", async () => {
    expect(hashesOf(await deployAt("a", "2", await deployAt("a", undefined)))).toEqual([]);
  });

  test("is that of the revert which builds an earlier image again", async () => {
    const second = await deployAt("b", "2", await deployAt("a", "1"));
    expect(hashesOf(await deployAt("a", "3", second))).toEqual(["a 3", "b 2"]);
  });

  test("is dropped with its version", async () => {
    let state: State | undefined;
    for (let i = 1; i <= 8; i++) state = await deployAt(`named ${i}`, String(i), state);
    expect(Object.keys(state!.__commits!)).toHaveLength(6);
  });
});
