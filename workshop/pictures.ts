import { join } from "node:path";
import type { Page } from "playwright-core";
import { browserStep, openBrowser } from "./browser";
import { sendDuring } from "../tools/live/load";
import { command, STACK } from "../tools/cli/command";
import { EVERY_KIND } from "../tools/cli/scope";
import { serveLive } from "../tools/live";
import { programFolder } from "../tools/setup/paths";
import { completeSetupStep } from "../tools/setup/step";
import type { Stack } from "../tools/stack/stack";

const FOLDER = join(programFolder, "docs", "images");
const VIEWPORT = { width: 1280, height: 784 };
/** Long enough to fill the charts, which show the last ten minutes. */
const WAIT_MS = 1_200_000;

async function captureCanaryCheck(page: Page): Promise<void> {
  const check = page.locator("#update", { hasText: /running: canary check[^]*\(\d+ of \d\d+\)/ });
  await check.waitFor({ timeout: WAIT_MS });
  for (const colorScheme of ["light", "dark"] as const) {
    await page.emulateMedia({ colorScheme });
    await page.screenshot({ path: join(FOLDER, `live-${colorScheme}.png`) });
  }
}

async function takeScreenshots(stack: Stack): Promise<void> {
  await completeSetupStep(browserStep);
  const { url } = await stack.readAddresses();
  const serverController = new AbortController();
  let serving: Promise<void> | undefined;
  const liveUrl = new Promise<string>((resolve, reject) => {
    serving = serveLive(stack, 0, serverController.signal, resolve).catch(reject);
  });
  const browser = await openBrowser();
  try {
    const page = await browser.newPage({ viewport: VIEWPORT });
    await page.goto(await liveUrl);
    // The load rises and falls, as on a real site.
    const rate = (second: number) => 40 + 20 * Math.sin(second / 60);
    console.log("Waiting for a canary check. Deploy a new version in another terminal.");
    await sendDuring(url, rate, () => captureCanaryCheck(page));
  } finally {
    await browser.close();
    serverController.abort();
    await serving;
  }
  console.log("The screenshots are in docs/images.");
}

export default command({
  about: "Takes the screenshots of the dashboard in docs/images.",
  details:
    "Sends requests to the running site, and waits up to 20 minutes for the canary check of an update.",
  supports: EVERY_KIND,
  touches: ["files", "machine"],
  options: { stack: STACK },
  async run(_values, _operands, { chooser }) {
    await takeScreenshots(await chooser.choose());
  },
});
