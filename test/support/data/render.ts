import type { LabConfig } from "../../../lib/settings/labConfig";
import { guardHostPorts } from "../../../lib/checks/localNetwork";
import { planLab } from "./labConfig";
import { renderHaproxyConfig } from "../../../lib/haproxy/render";
import { readTemplate } from "../../../lib/haproxy/template";

/** haproxy.cfg as the program renders it for this configuration. */
export function renderFor(config: LabConfig, isEngineOpen = false): string {
  const { nodes, app, balancer } = guardHostPorts(planLab(config), isEngineOpen);
  const servers = nodes.map(({ name, address }) => ({ name, address, port: app.port }));
  return renderHaproxyConfig(readTemplate(), balancer.proxy, servers);
}
