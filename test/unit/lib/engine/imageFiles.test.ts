import { pack, type Header } from "tar-stream";
import { hasFilesAt } from "../../../../lib/engine/imageFiles";

const mockContainer = { getArchive: jest.fn(), remove: jest.fn() };
jest.mock("../../../../lib/engine/connect", () => ({
  ...jest.requireActual<object>("../../../../lib/engine/connect"),
  connectDocker: () => ({ createContainer: async () => mockContainer }),
}));

type Entry = Partial<Header> & Pick<Header, "name">;

const FOLDER: Entry = { name: "node_modules/", type: "directory" };

test.each<[string, Entry[] | undefined, boolean]>([
  ["nothing", undefined, false],
  ["an empty folder", [FOLDER], false],
  ["a package", [FOLDER, { name: "node_modules/express/", type: "directory" }], true],
  ["a link", [{ name: "node_modules", type: "symlink", linkname: "/packages" }], true],
])("an image with %s at the path", async (image, entries, expected) => {
  mockContainer.remove.mockClear();
  mockContainer.getArchive.mockImplementation(async () => {
    if (!entries) throw Object.assign(new Error("no such file"), { statusCode: 404 });
    const archive = pack();
    for (const entry of entries) archive.entry(entry);
    archive.finalize();
    return archive;
  });
  expect(await hasFilesAt(image, "/app/node_modules")).toBe(expected);
  expect(mockContainer.remove).toHaveBeenCalledWith({ force: true, v: true });
});
