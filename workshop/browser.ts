/** A headless browser for screenshots: an installed one, or Debian's chromium. */
import { homedir } from "node:os";
import { join } from "node:path";
import { chromium, type Browser } from "playwright-core";
import { findSystem } from "../lib/engine/system";
import { asRoot, findOnPath, installPackages } from "../tools/setup/programs";
import type { SetupStep } from "../tools/setup/step";

/** Chrome comes first: on Ubuntu, AppArmor allows its sandbox, but not that of every Chromium. */
const PROGRAMS = ["google-chrome", "google-chrome-stable", "chromium", "chromium-browser"];

/** On macOS, browsers are not on the PATH. */
const APPLICATIONS = ["Google Chrome", "Chromium", "Microsoft Edge"].flatMap((name) =>
  ["/", homedir()].map((root) => join(root, `Applications/${name}.app/Contents/MacOS/${name}`)),
);

const listBrowsers = () => [...PROGRAMS, ...APPLICATIONS].flatMap((name) => findOnPath(name) ?? []);

/** Installs a browser if there is none. */
export const browserStep: SetupStep = {
  name: "Browser",
  check: async () => listBrowsers().at(0),
  async methods() {
    if (!findOnPath("apt-get") || asRoot([]) === undefined) return [];
    const description = "install Debian's package chromium, because screenshots need a browser";
    return [{ description, run: () => installPackages("chromium") }];
  },
  help:
    findSystem() === "macOS"
      ? "install Google Chrome (https://www.google.com/chrome/), then run the same command again"
      : `none of ${PROGRAMS.join(", ")} is on PATH; install one, on Debian with: apt-get install chromium`,
};

/**
 * Starts the first installed browser that works, in headless mode.
 *
 * @throws if no browser is installed, or with the reason why each one failed
 */
export async function openBrowser(): Promise<Browser> {
  // As root, Chromium runs only without its sandbox. Signals are handled by the command, not by Playwright.
  const isRoot = process.getuid?.() === 0;
  const signals = { handleSIGINT: false, handleSIGTERM: false, handleSIGHUP: false };
  const failures: string[] = [];
  for (const executablePath of listBrowsers()) {
    try {
      return await chromium.launch({ executablePath, chromiumSandbox: !isRoot, ...signals });
    } catch (error) {
      failures.push(`${executablePath} did not start: ${(error as Error).message}`);
    }
  }
  throw new Error(`${browserStep.name}: ${failures.join("\n") || browserStep.help}`);
}

/** A screenshot of HAProxy's whole stats page as a PNG. */
export async function screenshotStatsPage(browser: Browser, url: string): Promise<Buffer> {
  const page = await browser.newPage({ viewport: { width: 1440, height: 100 } });
  try {
    const status = (await page.goto(url))?.status();
    if (status !== 200) throw new Error(`${url}: got status ${status}, expected 200`);
    return await page.screenshot({ fullPage: true });
  } finally {
    await page.close();
  }
}
