/** Which steps of a preview `update` and the autoscaler are allowed to apply. */
import type { EngineEvent } from "@pulumi/pulumi/automation";
import { isScalingStep } from "../../../../tools/autoscale/steps";
import { parseStep } from "../../../../tools/stack/limitedUpdate";
import { isImageStep } from "../../../../tools/update/steps";

const SETTINGS = { timeout: 1, health: {}, others: [], routes: [] };
const DECLARATION = {
  template: "",
  settings: SETTINGS,
  nodes: [{ name: "s1" }],
  drainTimeout: 60,
};
const NODE = "lab:index:WebApp$docker:index/container:Container";
const COMPOSE_NODE = "lab:index:WebApp$lab:index:ComposeNode";
const SWARM_NODE = "lab:index:SwarmWebApp$lab:index:SwarmService";
const REPLACE = "create-replacement";

/** @param declared what changes in the balancer's declaration */
function toStep(op: string, resource: string, paths: string[] = [], declared = {}) {
  const [types, name] = resource.split("::");
  const metadata = {
    op,
    type: types.split("$").at(-1),
    urn: `urn:pulumi:dev::lab::${types}::${name}`,
    detailedDiff: Object.fromEntries(paths.map((path) => [path, {}])),
    old: { custom: true, inputs: { __declaration: DECLARATION } },
    new: { custom: true, inputs: { __declaration: { ...DECLARATION, ...declared } } },
  };
  return parseStep({ resourcePreEvent: { metadata } } as unknown as EngineEvent)!;
}

type Owner = "autoscale" | "update" | "both" | "nobody";

const CONFIG = "lab:index:HaproxyConfig::haproxy.cfg";
const FILE = ["text"];

test.each<[Owner, ...Parameters<typeof toStep>]>([
  ["autoscale", "create", `${NODE}::s3`, [], {}],
  ["autoscale", "delete", `${COMPOSE_NODE}::s3`, [], {}],
  ["autoscale", "create", `${SWARM_NODE}::s3`, [], {}],
  ["autoscale", REPLACE, `${COMPOSE_NODE}::s3`, ["name"], {}],
  ["nobody", REPLACE, `${NODE}::s1`, ["envs"], {}],
  ["nobody", "update", `${NODE}::s1`, ["memory"], {}],
  ["nobody", "update", `${SWARM_NODE}::s1`, ["spec"], {}],
  ["nobody", "create", `${COMPOSE_NODE}::api.3`, [], {}],
  ["nobody", "create", "docker:index/container:Container::s3", [], {}],
  ["nobody", "create", "docker:index/container:Container::db-s3", [], {}],
  ["update", REPLACE, `${COMPOSE_NODE}::s1`, ["service.image", "restarts.db"], {}],
  ["nobody", REPLACE, `${COMPOSE_NODE}::s1`, ["service.image", "service.environment.A"], {}],
  ["nobody", REPLACE, `${COMPOSE_NODE}::s1`, [], {}],
  ["autoscale", "create", "lab:index:RollingStep::group2", [], {}],
  ["autoscale", "update", "lab:index:RollingStep::group1", ["surplus"], {}],
  ["update", "update", "lab:index:RollingStep::group1", ["versions.s1"], {}],
  ["nobody", "update", "lab:index:RollingStep::group1", ["versions.s1", "surplus"], {}],
  ["both", "update", "lab:index:SpareNodes::spare", [], {}],
  ["nobody", "update", "lab:index:SpareNodes::spare", ["former"], {}],
  ["autoscale", "update", CONFIG, FILE, { nodes: ["s1", "s2"] }],
  ["autoscale", "update", CONFIG, FILE, { settings: { ...SETTINGS, withOneNode: [""] } }],
  ["both", "update", CONFIG, ['backends["api.1"]'], {}],
  ["nobody", "update", CONFIG, FILE, { settings: { ...SETTINGS, timeout: 2 } }],
  ["nobody", "update", CONFIG, [], { drainTimeout: 7 }],
  ["nobody", "update", CONFIG, [...FILE, "sitePasswordHash"], { nodes: [] }],
  ["both", "update", CONFIG, [], { template: "{{#if settings.byName}}resolvers docker{{/if}}" }],
  ["nobody", "update", CONFIG, FILE, { template: "global" }],
  ["nobody", "update", CONFIG, ["alerts"], {}],
  ["autoscale", "update", "lab:index:SwarmHaproxyConfig::haproxy.cfg", ["text"], {}],
  ["nobody", "update", "lab:index:SwarmHaproxyConfig::haproxy.cfg", ["text", "balancerRun"], {}],
  ["nobody", "update", "lab:index:SwarmNodesReady::group1", ["runs.s1"], {}],
  ["update", "update", "lab:index:ComposeServices::services", ["outdated"], {}],
  [
    "nobody",
    "update",
    "lab:index:ComposeServices::services",
    ["outdated", "services.db.image"],
    {},
  ],
  ["nobody", "update", "lab:index:ComposeImage::webapp", ["files"], {}],
  ["update", "update", "lab:index:Release::release", ["image"], {}],
  ["nobody", "create", "lab:index:Release::release", [], {}],
  ["nobody", "delete", "aws:s3/bucket:Bucket::s1", [], {}],
])("a step that is allowed for %s: %s %s %j %j", (owner, ...change) => {
  const step = toStep(...change);
  expect({
    autoscale: isScalingStep(step, { present: ["s1", "s2"] }),
    update: isImageStep(step),
  }).toEqual({
    autoscale: ["autoscale", "both"].includes(owner),
    update: ["update", "both"].includes(owner),
  });
});

test.each([
  ["shop-s3", true],
  ["blog-s3", false],
  ["shop-api-s3", false],
])("in a program with several sites, the autoscaler of shop may add %s: %s", (name, isAllowed) => {
  const step = toStep("create", `lab:index:LoadBalancedSite$${COMPOSE_NODE}::${name}`);
  expect(isScalingStep(step, { site: "shop", present: [] })).toBe(isAllowed);
});

test("a component whose arguments change is not a step, because its children have separate steps", () => {
  const type = "lab:index:Lab";
  const component = { inputs: {} };
  const metadata = { op: "update", type, urn: `${type}::shop`, old: component, new: component };
  expect(parseStep({ resourcePreEvent: { metadata } } as unknown as EngineEvent)).toBeUndefined();
});

test("a change that the preview shows only as its action still counts", () => {
  const metadata = {
    op: "update",
    type: "lab:index:RollingStep",
    urn: "group1",
    diffs: ["versions", "action"],
    detailedDiff: { action: {} },
    new: { custom: true, inputs: {} },
  };
  const step = parseStep({ resourcePreEvent: { metadata } } as unknown as EngineEvent);
  expect(step?.paths).toEqual(["versions"]);
});
