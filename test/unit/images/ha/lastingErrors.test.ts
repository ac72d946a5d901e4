import { LastingErrors } from "../../../../images/ha/src/lastingErrors";

test.each<[string, (number | undefined)[], boolean]>([
  ["500", [500, 500, 500], true],
  ["different errors", [404, 302, 500], true],
  ["500 for only 5 s", [undefined, 500, 500], false],
  ["500 with a break", [500, undefined, 500], false],
  ["502 to 504", [502, 503, 504], false],
  ["no response", [undefined, undefined, undefined], false],
])("with a check every 5 s, %s", (_, statuses, isLasting) => {
  const errors = new LastingErrors();
  const results = statuses.map((status, i) => errors.update([{ name: "s1", status }], 5000 * i));
  expect(results.map((nodes) => nodes.length > 0)).toEqual([false, false, isLasting]);
});
