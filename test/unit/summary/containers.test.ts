import {
  listContainerEffects,
  type Fate,
  type ServiceChange,
  type SiteChange,
} from "../../../summary/containers";
import { DEPENDS_ON_IMAGE, noEffects } from "../../../summary/effects";
import { formatSummary } from "../../../summary/format";

const nodes = (...fates: Fate[]) => fates.map((fate, i) => ({ name: `s${i + 1}`, fate }));

const WEB: ServiceChange = {
  service: "",
  nodes: nodes("keep", "keep"),
  isImageUnknown: false,
  groupCount: 1,
  spares: { names: ["spare1", "spare2"] },
  originalContainers: [],
};
const SITE: SiteChange = {
  services: [WEB],
  balancer: "keep",
  isBalancerImageUnknown: false,
  balancerOutage: "the site is down",
  removed: [],
  isNetworkReplaced: false,
  needsReload: false,
};
const REPLACED = { nodes: nodes("replace", "replace") };
const STOP_FIRST = { names: [], inPlace: true, warning: "some are missing" } as const;
const withWeb = (change: Partial<ServiceChange>) => ({ services: [{ ...WEB, ...change }] });
const stopFirst = (groupCount: number) =>
  withWeb({ ...REPLACED, groupCount, spares: { ...STOP_FIRST, names: [] } });

const summarize = (change: Partial<SiteChange>) =>
  formatSummary(listContainerEffects({ ...SITE, ...change }), []);

test.each<[string, Partial<SiteChange>, string[]]>([
  [
    "one more node",
    withWeb({ nodes: nodes("keep", "keep", "add") }),
    ["Adds s3. No interruption."],
  ],
  [
    "many more nodes",
    withWeb({ nodes: nodes("keep", ...Array<Fate>(20).fill("add")) }),
    ["Adds s2, s3, s4, s5, s6 and 15 more. No interruption."],
  ],
  [
    "the only node of a Swarm, with a HEALTHCHECK but stop-first",
    withWeb({
      nodes: nodes("replace"),
      spares: undefined,
      onSwarm: { startsFirst: false, hasHealthcheck: true, hasAgent: false },
    }),
    [
      "Stops s1, and then starts the new version.",
      "Interruption: no node serves until the new version does.",
      "A Swarm drains no node, so the application must finish its requests on SIGTERM.",
    ],
  ],
  ["fewer nodes", { removed: ["s3", "s4"] }, ["Removes s3 and s4. No interruption."]],
  [
    "a removed container",
    withWeb({ nodes: nodes("keep", "recreate") }),
    ["s2 is missing and will be recreated. No interruption."],
  ],
  [
    "a stopped node",
    withWeb({ nodes: nodes("restore", "keep") }),
    ["Restores s1, which does not serve. No interruption."],
  ],
  [
    "a build",
    withWeb({ ...REPLACED, isImageUnknown: true }),
    [
      "Replaces s1 and s2 in a rolling update. No interruption.",
      "The new version is checked on spare1 and spare2 first.",
      DEPENDS_ON_IMAGE,
    ],
  ],
  [
    "stop-first in two groups",
    stopFirst(2),
    ["Replaces s1 and s2 in a rolling update. No interruption.", "Note: some are missing."],
  ],
  [
    "stop-first in one group",
    stopFirst(1),
    ["Stops s1 and s2, and then starts the new version.", "Interruption: some are missing."],
  ],
  [
    "the only node of a Swarm",
    withWeb({ nodes: nodes("replace"), spares: undefined }),
    [
      "Stops s1, and then starts the new version.",
      "Interruption: no node serves until the new version does.",
    ],
  ],
  [
    "the template",
    { needsReload: true },
    ["Reloads HAProxy with a changed haproxy.cfg. No interruption."],
  ],
  [
    "the balancer",
    { balancer: "replace", needsReload: true },
    ["Replaces the balancer.", "Interruption: the site is down."],
  ],
  [
    "the network",
    { ...withWeb(REPLACED), balancer: "replace", isNetworkReplaced: true },
    [
      "Replaces the network and the site's containers.",
      "Interruption: the site is down until its nodes serve in the new network.",
    ],
  ],
  [
    "a migration",
    { ...withWeb({ nodes: nodes("add"), originalContainers: ["shop-web-1"] }), balancer: "add" },
    [
      "Creates the site, with the balancer and s1. Stops shop-web-1 once the nodes are healthy.",
      "Interruption: the site is down for a few seconds, or 10 s and more on a busy machine.",
    ],
  ],
])("the summary of %s", (_what, change, lines) => {
  const isWarning = lines.some((line) => line.startsWith("Interruption"));
  expect(summarize(change)).toEqual({ text: lines.join("\n"), isWarning });
});

test("a preview without changes has no summary", () => {
  expect(summarize({})).toBeUndefined();
});

test("a file's name adds no line and no colour", () => {
  const { text } = formatSummary(noEffects(), ["a\nNo interruption.\u001b[31m<{%fg 1%}>"])!;
  expect(text.split("\n")).toEqual([
    "Replaces no container. No interruption.",
    "Changed: a?No interruption.?[31m<{?fg 1%}>.",
  ]);
});

test.each([
  [[], "Keeps the balancer and the nodes."],
  [["Adds s3."], "Adds s3. That causes no interruption."],
])("beside a user's resources, the actions %j promise nothing about these", (actions, headline) => {
  const { text } = formatSummary({ ...noEffects(), actions }, ["a"], ["redis"])!;
  expect(text.split("\n")).toEqual([headline, "Changed: a.", "This summary does not cover redis."]);
});

test.each<[Partial<SiteChange>, boolean]>([
  [{ needsReload: true }, true],
  [{ balancer: "replace" }, true],
  [{ balancer: "recreate" }, false],
  [{ balancer: "replace", isNetworkReplaced: true }, false],
])("a changed balancer with %j announces a spare balancer: %s", (change, expected) => {
  const { text } = summarize({ ...change, hasSpareBalancer: true })!;
  expect(text.includes("checked on a spare balancer first")).toBe(expected);
});
