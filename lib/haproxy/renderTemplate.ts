import { hash } from "node:crypto";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { runInThisContext } from "node:vm";
import Handlebars from "handlebars";
import Runtime from "handlebars/runtime";
import { codeCache, keep } from "../engine/codeCache.cjs";
import { ifAccessible } from "../engine/errors";
import type { ProxySettings } from "./proxySettings";
import { compile, COMPILE_OPTIONS, renderHaproxyConfig, type ProxyNode } from "./render";
import { locateError, readTemplate } from "./template";

/** Renders this project's template. A mistake in it is a `problem`, with its file and line. */
export function renderTemplate(
  settings: ProxySettings,
  nodes: ProxyNode[],
): { template: string; text: string } | { problem: string } {
  try {
    const template = readTemplate();
    compile(template, compileWithCache);
    return { template, text: renderHaproxyConfig(template, settings, nodes) };
  } catch (error) {
    return { problem: locateError((error as Error).message) };
  }
}

/** Compiling the template would take a tenth of each run of the program. */
function compileWithCache(template: string): Handlebars.TemplateDelegate {
  const key = hash("sha256", JSON.stringify([Runtime.VERSION, COMPILE_OPTIONS, template]));
  const file = join(codeCache, "handlebars", `${key}.js`);
  let code = ifAccessible(() => readFileSync(file, "utf8"));
  if (code === undefined) {
    code = Handlebars.precompile(template, { ...COMPILE_OPTIONS }) as string;
    keep(file, code);
  }
  return Runtime.template(runInThisContext(`(${code})`) as TemplateSpecification);
}
