import type { ProxySettings } from "./proxySettings";
import { renderHaproxyConfig, type ProxyNode } from "./render";
import { locateError, readTemplate } from "./template";

/** Renders this project's template. A mistake in it is a `problem`, with its file and line. */
export function renderTemplate(
  settings: ProxySettings,
  nodes: ProxyNode[],
): { template: string; text: string } | { problem: string } {
  try {
    const template = readTemplate();
    return { template, text: renderHaproxyConfig(template, settings, nodes) };
  } catch (error) {
    return { problem: locateError((error as Error).message) };
  }
}
