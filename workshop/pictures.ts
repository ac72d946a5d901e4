import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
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
/** The page shows the last ten minutes. */
const SECONDS = 600;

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
    await sendDuring(url, rate, () => delay(1000 * SECONDS));
    for (const colorScheme of ["light", "dark"] as const) {
      await page.emulateMedia({ colorScheme });
      await page.screenshot({ path: join(FOLDER, `live-${colorScheme}.png`) });
    }
  } finally {
    await browser.close();
    serverController.abort();
    await serving;
  }
  console.log("The screenshots are in docs/images.");
}

export default command({
  about: "Takes the screenshots of the live page in docs/images.",
  details:
    "Sends requests to the running site for ten minutes. An update during this time appears in the screenshots.",
  supports: EVERY_KIND,
  touches: ["files", "machine"],
  options: { stack: STACK },
  async run(_values, _operands, { chooser }) {
    await takeScreenshots(await chooser.choose());
  },
});
