import { planForwarding, type ReplacedProxy } from "../../../../lib/haproxy/forwarding";
import type { LabConfig } from "../../../../lib/settings/labConfig";
import { LAB } from "../../../support/data/labConfig";

const caddy = { overwrites: ["x-forwarded-for", "x-forwarded-proto"], appendsAddress: true };
const plan = (config: Partial<LabConfig>, replaced?: ReplacedProxy) =>
  planForwarding({ ...LAB, publishAddress: "127.0.0.1", ...config }, replaced);

test.each<[Partial<LabConfig>, object]>([
  [{}, { keepsHostAddress: true }],
  [{ publishAddress: "127.0.0.1,::1" }, { keepsHostAddress: true }],
  // Where Docker hides addresses, all visitors of a public port come from the gateway.
  [{ publishAddress: "0.0.0.0" }, {}],
  [{ publishAddress: "127.0.0.1,::" }, {}],
  [{ domain: "shop.test" }, {}],
  [{ publishAddress: "0.0.0.0", trustedProxies: "192.0.2.1" }, { keepsTrustedAddress: true }],
])(
  "with %j, the last entry of a proxy's X-Forwarded-For stays the last: %j",
  (config, expected) => {
    expect(plan(config)).toEqual(expected);
  },
);

test("the balancer adds an entry for a proxy on the host only if the replaced proxy did", () => {
  expect(plan({}, caddy).keepsHostAddress).toBeUndefined();
  expect(plan({}, { ...caddy, appendsAddress: false }).keepsHostAddress).toBe(true);
});

test("only trustedProxies can send the headers that a replaced proxy has overwritten", () => {
  expect(plan({}, caddy).replacedHeaders?.condition).toBe("");
  expect(plan({ trustedProxies: "192.0.2.1" }, caddy).replacedHeaders).toEqual({
    deleted: "^x-forwarded-for$|^x-forwarded-proto$",
    set: { "x-forwarded-proto": "%[ssl_fc,iif(https,http)]" },
    condition: " unless in-trustedProxies",
  });
});
