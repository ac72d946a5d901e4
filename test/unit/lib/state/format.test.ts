import { FORMAT, FORMAT_VERSION, refuseFormat } from "../../../../lib/state/format";

test.each([
  ["no state", []],
  ["a state without a number, which has format 1", [undefined]],
  ["the program's own format", [undefined, FORMAT_VERSION]],
])("the program accepts %s", (_, versions) => {
  expect(refuseFormat(versions, "dev")).toBeUndefined();
});

test("the program refuses a newer format, also if an interrupted update has recorded it", () => {
  const next = `0.${FORMAT + 1}.0`;
  for (const versions of [[next], [next, FORMAT_VERSION], [FORMAT_VERSION, next]]) {
    expect(refuseFormat(versions, "dev")).toBe(
      "a newer version of this program deployed the site of stack dev " +
        `(its state has format ${FORMAT + 1}, this version knows ${FORMAT}); ` +
        "get the newest version: in a clone with git checkout main && git pull, otherwise with npm install",
    );
  }
});
