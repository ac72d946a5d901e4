import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { renderHaproxyConfig } from "../../../../lib/haproxy/render";
import { locateError, locateLines, readTemplate } from "../../../../lib/haproxy/template";
import { LAB, planLab } from "../../../support/data/labConfig";

const root = mkdtempSync(join(tmpdir(), "template-"));
const write = (name: string, text: string) =>
  writeFileSync(join(root, `lib/haproxy/${name}.hbs`), text);
const { proxy } = planLab(LAB).balancer;
const render = (template = readTemplate(root)) => renderHaproxyConfig(template, proxy, []);

beforeAll(() => {
  mkdirSync(join(root, "lib/haproxy/parts/my"), { recursive: true });
  for (const name of ["mine", "my-rules", "my/rules", "503"]) write(`parts/${name}`, "a\nb\n");
  write("parts/windows", "\uFEFFa\r\nb\r\n");
  write("parts/port", "port {{http}}\n");
  write("parts/nested", "{{> parts/port http=1}}\n");
  write("parts/around", "a\n{{> @partial-block}}\n");
  write("parts/broken", "a\n{{nothing}}\n");
  write("parts/loop", "{{> parts/loop}}\n");
});
afterAll(() => rmSync(root, { recursive: true }));

test.each([
  ["{{>parts/mine}}", "a\nb"],
  ["{{>  parts/mine }} \t", "a\nb"],
  ["  {{> parts/mine}}", "  a\n  b"],
  ["{{> parts/my-rules}}", "a\nb"],
  ["{{> parts/my/rules}}", "a\nb"],
  ["{{> parts/503}}", "a\nb"],
  ["{{> parts/windows}}", "a\nb"],
  ["{{> ./parts/mine.hbs}}", "a\nb"],
  ['{{> "parts/mine"}}', "a\nb"],
  ["{{> [parts/mine]}}", "a\nb"],
  ["{{~> parts/mine ~}}", "a\nb"],
  ["{{>\n  parts/mine\n}}", "a\nb"],
  ["{{> parts/mine}} # why", "a\nb\n # why"],
  ["{{#if settings}}{{> './parts/mine.hbs'}}{{/if}}", "a\nb\n"],
  ["{{> parts/port settings.ports}}", "port 80"],
  ["{{> parts/nested this}}", "port 1"],
  ["check {{> parts/port http=81}} backup", "check port 81 backup"],
  ["{{#> parts/around}}\nb\n{{/parts/around}}", "a\nb"],
  ['{{#*inline "own"}}\na\n{{/inline}}\n{{> own}}', "a"],
  ["  # {{> parts/mine}}", "  # {{> parts/mine}}"],
  ["{{!--\n  {{> parts/loop}}\n--}}\na", "a"],
  ["a{{!-- {{> parts/gone}} {{> parts/mine}} --}}", "a"],
])("the partial in %j renders as %j", (tag, text) => {
  write("haproxy.cfg", `${tag}\nend\n`);
  expect(render()).toBe(`${text}\nend\n`);
});

test.each([
  "  {{#if settings}}\n  a\n  {{else}}\n  b\n  {{/if}} ",
  "{{#if settings}}\n\n\n{{/if}}",
  "{{#if settings}}a{{/if}}",
  "a\n{{~#if settings~}}\n\nb\n{{/if}}",
  "{{#if\n  settings}}\na\n{{/if}}",
  "  {{! comment }}",
  "{{!--\n  {{a}}\n--}}",
  "# {{> parts/mine}}\na",
  "  {{> parts/nested this}}",
  "check {{> parts/port http=81}} backup",
])("the line after %j has its true number", (lines) => {
  write("haproxy.cfg", `${lines}\nend\n{{> parts/mine this}}\n`);
  const index = render().split("\n").indexOf("end");
  expect(locateLines(render, root).slice(index, index + 3)).toEqual([
    `lib/haproxy/haproxy.cfg.hbs:${lines.split("\n").length + 1}`,
    "lib/haproxy/parts/mine.hbs:1",
    "lib/haproxy/parts/mine.hbs:2",
  ]);
});

test.each([
  ["  {{> parts/broken}}", /parts\/broken.hbs:2: "nothing" not defined$/],
  ["{{> parts/broken this}}", /parts\/broken.hbs:2: "nothing" not defined$/],
  ["{{> parts/mien}}", /cfg.hbs:2: .* expected the file lib\/haproxy\/parts\/mien.hbs$/],
  ["{{a}", /cfg.hbs:2: Parse error:/],
  ["{{!-- open", /cfg.hbs:2: Lexical error\./],
  ["{{> parts/loop}}", /parts\/loop.hbs includes itself/],
])("the error for %j is %s", (line, expected) => {
  write("haproxy.cfg", `{{> parts/mine}}\n${line}\n`);
  let message = "";
  try {
    render();
  } catch (error) {
    message = locateError((error as Error).message, root);
  }
  expect(message).toMatch(expected);
});
