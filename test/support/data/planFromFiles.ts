import { readApps } from "../../../hosting/apps";
import { planHosting, type NodeAddresses } from "../../../hosting/plan";
import type { LabConfig } from "../../../lib/settings/labConfig";

/** Plans a site from the compose file or Dockerfile that the config names. */
export const planFromFiles = (config: LabConfig, recorded?: NodeAddresses) =>
  planHosting(config, readApps(config), recorded);
