import { isRenderedFrom } from "../../../../lib/checks/checkTemplate";
import { splitCustomSections } from "../../../../lib/haproxy/customSections";
import { renderHaproxyConfig } from "../../../../lib/haproxy/render";
import { readTemplate } from "../../../../lib/haproxy/template";
import { LAB, planLab, SWARM_LAB } from "../../../support/data/labConfig";
import { renderFor } from "../../../support/data/render";

const template = readTemplate();
const { proxy } = planLab(LAB).balancer;

test.each([
  ["one engine", LAB],
  ["a Swarm", SWARM_LAB],
])("on %s, another number of nodes needs no check with HAProxy", (_, config) => {
  const recorded = renderFor({ ...config, nodeCount: 11 });
  expect(isRenderedFrom(recorded, template, planLab(config).balancer.proxy)).toBe(true);
});

describe("HAProxy checks", () => {
  const withCustomLines = (text: string) => ({ ...proxy, ownLines: splitCustomSections(text) });
  const NODES = [{ name: "s1", address: "10.20.30.11", port: 8000 }];

  test.each([
    ["backend files", "  server files 192.0.2.7:80 guid files"],
    ["backend files", "  server s9 192.0.2.7:80 guid s9"],
    ["backend nodes.files", "  server files.1 192.0.2.7:80 guid files.1"],
    ["frontend", "  server s9 192.0.2.7:80 guid s9"],
  ])("a custom server under `%s` that is added or edited: %s", (section, server) => {
    const before = `${section}\n  timeout connect 1s`;
    const edited = withCustomLines(`${before}\n${server} misspelt`);
    for (const lines of [before, `${before}\n${server}`]) {
      const recorded = renderHaproxyConfig(template, withCustomLines(lines), NODES);
      expect(isRenderedFrom(recorded, template, edited)).toBe(false);
    }
  });

  test("an edit of the template's line for the servers", () => {
    const edited = template.replace("guid {{name}}", "$& misspelt");
    expect(isRenderedFrom(renderFor(LAB), edited, proxy)).toBe(false);
  });

  test("the first file", () => expect(isRenderedFrom("", template, proxy)).toBe(false));
});
