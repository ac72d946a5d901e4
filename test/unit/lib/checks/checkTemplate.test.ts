import { checkTemplate, isRenderedFrom } from "../../../../lib/checks/checkTemplate";
import type { Host } from "../../../../lib/checks/host";
import { splitCustomSections } from "../../../../lib/haproxy/customSections";
import { renderHaproxyConfig } from "../../../../lib/haproxy/render";
import { readTemplate } from "../../../../lib/haproxy/template";
import type { StackState } from "../../../../lib/state/stackState";
import { LAB, planLab, SWARM_LAB } from "../../../support/data/labConfig";
import { renderFor } from "../../../support/data/render";

// The template of this clone counts as tested, even if it is edited.
jest.mock("../../../../lib/haproxy/template", () => {
  type Module = typeof import("../../../../lib/haproxy/template");
  const actual = jest.requireActual<Module>("../../../../lib/haproxy/template");
  const tested = actual.readTemplate();
  const isEdited = (text: string) => text !== tested;
  return { ...actual, readTemplate: jest.fn(actual.readTemplate), isEdited };
});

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

describe("without a running balancer", () => {
  const edited = `${template}# edited\n`;
  const RULES = "frontend\n  http-requst deny";
  const STOPPED = { engine: {}, containers: [] } as unknown as Host;
  const deployed = (text: string, rules = "") => ({
    template: text,
    proxy: { ...proxy, ownLines: splitCustomSections(rules) },
  });
  const DEFAULTS = { config: LAB, text: template, rules: "", recorded: {} };
  type Case = Partial<typeof DEFAULTS> & { host?: Host };

  function check(options: Case) {
    const { config, host, recorded, rules, text } = { ...DEFAULTS, ...options };
    jest.mocked(readTemplate).mockReturnValue(text);
    const topology = planLab(config);
    topology.balancer.proxy.ownLines = splitCustomSections(rules);
    const site = { config: { ...config, haproxyLines: rules && "rules.cfg" }, topology };
    return checkTemplate(site, recorded as StackState, host);
  }
  afterEach(() => jest.mocked(readTemplate).mockReturnValue(template));

  test.each<[string, Case]>([
    ["the first deployment of the unedited lab", {}],
    ["an upgrade", { recorded: deployed("older") }],
    ["deployed edits", { text: edited, rules: RULES, recorded: deployed(edited, RULES) }],
  ])("there is no warning for %s", async (_, options) => {
    expect(await check(options)).toEqual({ problems: [], warnings: [] });
  });

  test.each<[string, Case]>([
    ["lib/haproxy/haproxy.cfg.hbs:1: ", { text: `<<<<<<< HEAD\n${template}` }],
    ["haproxyLines: rules.cfg: ", { rules: "frontend\n>>>>>>> feature" }],
  ])("a conflict marker is refused at %s", async (source, options) => {
    const { problems } = await check(options);
    expect(problems).toEqual([expect.stringContaining("a merge conflict is not resolved")]);
    expect(problems[0].startsWith(source)).toBe(true);
  });

  test("a marker in a comment, or in a part of the template that is not rendered, passes", async () => {
    const text = `# <<<<<<< HEAD\n{{#if false}}\n>>>>>>> feature\n{{/if}}\n${template}`;
    expect((await check({ text })).problems).toEqual([]);
  });

  const recorded = deployed(template);
  test.each<[RegExp, Case]>([
    [/cfg.hbs: not validated, .* first deployment/, { text: edited, host: STOPPED }],
    [/rules.cfg: not validated, .* first deployment/, { rules: RULES }],
    [/rules.cfg: not validated, .* review/, { rules: RULES, recorded }],
    [/running balancer/, { text: edited, recorded, host: STOPPED }],
    [/needs a running balancer/, { config: SWARM_LAB, text: edited, recorded, host: STOPPED }],
  ])("an edit gets the warning %s", async (warning, options) => {
    expect(await check(options)).toEqual({
      problems: [],
      warnings: [expect.stringMatching(warning)],
    });
  });

  test.each(["::", "0.0.0.0,::"])(
    "on %s, an unbound port for IPv6 is refused",
    async (publishAddress) => {
      const text = template.replace("bind :{{settings.ipv6.ports.http}}", "");
      const findings = await check({ config: { ...LAB, publishAddress }, text });
      expect(findings.problems[0]).toMatch(/ipv6.hbs: no frontend .* port 6080/);
    },
  );
});
