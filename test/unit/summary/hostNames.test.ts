/** What a preview says about the host names that an update drops. */
import { planTopology } from "../../../lib/plan/planTopology";
import { buildProxySettings } from "../../../lib/haproxy/proxySettings";
import { DEFAULTS, type LabConfig } from "../../../lib/settings/labConfig";
import { listDroppedNameEffects } from "../../../summary/hostNames";

type Change = Partial<LabConfig>;

const toConfig = (change: Change): LabConfig => ({ ...DEFAULTS, stack: "dev", ...change });
const { health, ownLines } = planTopology(toConfig({})).balancer.proxy;
const toSettings = (change: Change) => buildProxySettings(toConfig(change), health, ownLines);

const listInterruptions = (last: Change | undefined, next: Change) =>
  listDroppedNameEffects(last && toSettings(last), toSettings(next), toConfig(next)).interruptions;

const OLD = { domain: "old.test" };
const NEW = { domain: "new.test" };
const API = { routes: { api: "api.test" } };
const OWN = { tlsCertificate: "a certificate" };
const SHARED = { sharePorts: true };
const MOVED = "https://old.test stops working; to keep it, set domain to new.test,old.test";

test.each<[string, Change | undefined, Change]>([
  ["a first deployment", undefined, NEW],
  ["a first domain", {}, NEW],
  ["an added name", OLD, { domain: "new.test,old.test" }],
  ["another order", { domain: "old.test,new.test" }, { domain: "new.test,old.test" }],
  ["a name that moves to a route", { domain: "old.test,api.test" }, { ...OLD, ...API }],
  ["a name that moves from a route", { ...OLD, ...API }, { domain: "old.test,api.test" }],
  ["a removed route of a site without domain", API, {}],
  ["another name with the same custom certificate", { ...OLD, ...OWN }, { ...NEW, ...OWN }],
])("%s interrupts nothing", (_, last, next) => {
  expect(listInterruptions(last, next)).toEqual([]);
});

test.each<[string, Change, Change, string]>([
  ["another name", OLD, NEW, MOVED],
  ["another name at a shared proxy", { ...OLD, ...SHARED }, { ...NEW, ...SHARED }, MOVED],
  [
    "another name at a shared proxy, with a custom certificate",
    { ...OLD, ...OWN, ...SHARED },
    { ...NEW, ...OWN, ...SHARED },
    MOVED,
  ],
  [
    "another name with a first custom certificate",
    OLD,
    { ...NEW, ...OWN },
    "https://old.test can stop working; to keep it, set domain to new.test,old.test",
  ],
  [
    "the name of a removed route",
    { ...OLD, ...API },
    OLD,
    "https://api.test stops working; to keep it, set domain to old.test,api.test",
  ],
  [
    "an emptied domain, which also ends HTTPS for routes",
    { ...OLD, ...API },
    API,
    "https://old.test and https://api.test stop working; to keep them, set domain to old.test",
  ],
  [
    "an emptied domain whose only name has a route",
    { domain: "api.test", ...API },
    API,
    "https://api.test stops working; to keep it, set domain to api.test",
  ],
  [
    "another name of a component",
    OLD,
    { ...NEW, site: "shop" },
    "https://old.test stops working; to keep it, set the argument domains to new.test,old.test",
  ],
])("%s is an interruption", (_, last, next, expected) => {
  expect(listInterruptions(last, next)).toEqual([expected]);
});
