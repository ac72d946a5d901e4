import update from "../../tools/update";
import { repair } from "../../tools/repair";

/** Ids of the images by name: in the registry, and on the engine. */
let mockRemote: Record<string, string>;
let mockTags: Record<string, string>;
/** How the next update fails. */
let mockError: Error | undefined;
let mockPin: string | undefined;
/** What the last update has deployed. */
let mockDeployed: object;

jest.mock("../../tools/stack/update", () => ({
  async update(_stack: string, say: (line: string) => void) {
    mockDeployed = { ...mockTags };
    for (const line of ["✓ s1 replaced (1 s)", "restarts s2, because"]) say(line);
    if (mockError) throw mockError;
  },
}));
jest.mock("../../lib/engine/baseImages", () => ({
  async pullAgain([name]: string[], { warn }: { warn: (message: string) => void }) {
    if (mockRemote[name]) mockTags[name] = mockRemote[name];
    else warn(`${name} cannot be pulled`);
  },
}));
jest.mock("../../lib/engine/dockerCli", () => ({
  runDocker: async ([, from, to]: string[]) => void (mockTags[to] = mockTags[from] ?? from),
}));
jest.mock("../../lib/compose/outdated", () => ({
  ...jest.requireActual<object>("../../lib/compose/outdated"),
  readId: async (name: string) => mockTags[name],
  readIds: async () => ({ ...mockTags }),
}));
jest.mock("../../tools/repair", () => ({ repair: jest.fn() }));
jest.mock("../../tools/stack/stack", () => ({ chooseStack: () => "dev" }));
jest.mock("../../tools/stack/stackConfig", () => ({ readConfig: () => mockPin }));
const mockServices = {
  web: { image: "shop" },
  api: { image: "127.0.0.1:5000/api:1" },
  db: { image: "db" },
  imported: { image: "imported", pull_policy: "never" },
  own: { build: { context: "." } },
};
jest.mock("../../tools/stack/state", () => ({
  readState: async () => ({
    services: { project: "shop", web: "web", others: ["api"], services: mockServices },
  }),
}));

const FIRST = { shop: "shop1", "127.0.0.1:5000/api:1": "api1", db: "db1" };
const NEXT = { shop: "shop2", "127.0.0.1:5000/api:1": "api2", db: "db2" };

let said: string[];
const run = async () => {
  said = [];
  return update.run({}, []);
};
beforeEach(() => {
  [mockRemote, mockTags, mockError, mockPin] = [{ ...NEXT }, { ...FIRST }, undefined, undefined];
  jest.spyOn(console, "log").mockImplementation((line: string) => void said.push(line));
});

test("newer images are deployed, and two lines say what has happened", async () => {
  await run();
  expect(mockDeployed).toEqual(NEXT);
  const names = Object.keys(NEXT).join(", ");
  expect(said).toEqual(["restarts s2, because", `Updated to the new ${names}`]);
  await run();
  expect(said).toEqual(["restarts s2, because", "No newer images"]);
});

test("after a failure, the nodes keep their images until there are newer ones", async () => {
  mockError = new Error("the new version is worse\n  GET /blocked answered 500");
  await expect(run()).rejects.toThrow(mockError);
  // The database already runs its new image.
  const kept = { ...FIRST, db: "db2" };
  expect(mockTags).toMatchObject(kept);
  mockError = undefined;
  await run();
  expect(mockDeployed).toMatchObject(kept);
  expect(said).toContain("No newer images");
  mockRemote.shop = "shop3";
  await run();
  expect(mockDeployed).toMatchObject({ ...kept, shop: "shop3" });
});

test.each([
  ["another update runs", "the stack is currently locked by 1 lock(s)", false],
  ["somebody interrupts the update", "interrupted", true],
])("if %s, the next one tries the same images", async (_, message, fails) => {
  mockError = new Error(message);
  jest.mocked(repair).mockRejectedValue(new Error("process 5 has locked stack dev"));
  const ended = run();
  await (fails ? expect(ended).rejects.toThrow(message) : ended);
  expect(said.includes("process 5 has locked stack dev")).toBe(!fails);
  expect(mockTags).toMatchObject({ ...FIRST, db: "db2" });
  mockError = undefined;
  await run();
  expect(mockDeployed).toMatchObject(NEXT);
});

test("if an image cannot be pulled, the others arrive, and the command fails", async () => {
  jest.spyOn(console, "warn").mockImplementation();
  delete mockRemote.db;
  await expect(run()).rejects.toThrow(/^could not look for a newer db; .*pull_policy: never/);
  expect(mockDeployed).toEqual({ ...NEXT, db: "db1" });
  await expect(run()).rejects.toThrow();
  expect(said).not.toContain("No newer images");
});

test("after a rollback, no new image arrives", async () => {
  mockPin = "{}";
  await run();
  expect(mockDeployed).toEqual(FIRST);
});
