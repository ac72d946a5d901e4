import { splitCustomSections } from "../../../../lib/haproxy/customSections";
import { buildDeclaration } from "../../../../lib/plan/declaration";
import { planTopology } from "../../../../lib/plan/planTopology";
import { serversOf } from "../../../../lib/plan/topology";
import { UNKNOWN } from "../../../../lib/provider/resourceType";
import { spareBalancer, type SpareBalancerInputs } from "../../../../resources/spareBalancer";
import { LAB } from "../../../support/data/labConfig";

function buildInputs(config = LAB): SpareBalancerInputs {
  const topology = planTopology(config);
  const declaration = buildDeclaration(topology, serversOf(topology));
  return {
    __container: { name: "ha", image: "old" },
    __plannedPorts: [],
    __config: { declaration, nodes: { s1: "old" }, timeoutSeconds: 60 },
  };
}

test.each<[string, boolean, (inputs: SpareBalancerInputs) => unknown]>([
  ["more nodes", false, (inputs) => Object.assign(inputs, buildInputs({ ...LAB, nodeCount: 9 }))],
  ["a release", false, ({ __config }) => (__config.nodes.s1 = UNKNOWN)],
  ["a setting", false, ({ __config }) => (__config.declaration.settings.stickySessions = false)],
  ["an image", true, ({ __container }) => (__container.image = UNKNOWN)],
  ["an argument", true, ({ __container }) => (__container.user = "nobody")],
  ["a template", true, ({ __config }) => (__config.declaration.template += "#")],
  [
    "custom rules",
    true,
    ({ __config }) => (__config.declaration.settings.ownLines = splitCustomSections("listen a")),
  ],
  [
    "a replaced network",
    true,
    (inputs) => Object.assign(inputs, { __config: UNKNOWN, __container: UNKNOWN }),
  ],
])("a check is due for %s: %s", async (_case, isDue, change) => {
  const news = buildInputs();
  change(news);
  const changes = await spareBalancer.diff!(buildInputs(), news);
  expect(Object.keys(changes).length > 0).toBe(isDue);
});
