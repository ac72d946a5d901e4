import { explainUnconfirmed, findBroken, type VisitorPath } from "../../../rollout/visitorPath";

const visit = { host: "shop.test", isTls: true, path: "/", port: 443 };
const path: VisitorPath = { project: "shop", proxies: [{ service: "gate", visits: [visit] }] };
const results = (status: number, isViaBalancer = false) => ({ gate: [{ status, isViaBalancer }] });

test.each([
  [200, 502, true],
  [200, 0, true],
  [302, 400, true],
  [200, 404, true],
  [404, 502, true],
  [404, 404, false],
  [200, 308, false],
  [200, 401, false],
  [200, 429, false],
  [502, 502, false],
  [0, 0, false],
])("status %i before the switch and %i after it is broken: %s", (before, after, isBroken) => {
  expect(findBroken(path, results(before), results(after)) !== undefined).toBe(isBroken);
});

test("a proxy that has stopped since the switch is broken, and one that never ran is not", () => {
  expect(findBroken(path, results(200), { gate: [] })).toBe(
    "through gate, https://shop.test/ returned 200 before the switch, and now gets no response",
  );
  expect(findBroken(path, { gate: [] }, { gate: [] })).toBeUndefined();
});

test("only a response that has passed the balancer confirms a path", () => {
  expect(explainUnconfirmed(path, results(404, true))).toBeUndefined();
  expect(explainUnconfirmed(path, results(200))).toMatch(
    /^no request through gate .* returns 200$/,
  );
  expect(explainUnconfirmed(path, { gate: [] })).toBe("the proxy gate does not run");
  expect(explainUnconfirmed({ project: "shop", proxies: [], outside: "the tunnel" }, {})).toBe(
    "the tunnel cannot be tried from this project",
  );
});
