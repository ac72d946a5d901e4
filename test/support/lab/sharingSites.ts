import { createTestCertificate } from "../data/certificate";
import { LabCheckout } from "./checkout";
import { portOf } from "./observe";

/** Configures shop.test and blog.test with the same HTTP and HTTPS ports. It neither sets `sharePorts` nor deploys. */
export async function createSitesOnSamePorts(prefix: string, publishAddress: string) {
  const shop = await LabCheckout.create(`${prefix}-shop`);
  const blog = await LabCheckout.create(`${prefix}-blog`);
  const ports = { httpPort: portOf(shop, "httpPort"), httpsPort: portOf(shop, "nodePorts") + 19 };
  for (const [lab, domain] of [
    [shop, "shop.test"],
    [blog, "blog.test"],
  ] as const) {
    const settings = { ...ports, domain, publishAddress, nodeCount: 1 };
    for (const [key, value] of Object.entries(settings)) await lab.configure(key, value);
    Object.assign(lab.config, settings);
    await lab.configureSecret("tlsCertificate", createTestCertificate(domain));
  }
  return { shop, blog };
}
