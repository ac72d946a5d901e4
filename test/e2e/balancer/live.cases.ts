import { once } from "node:events";
import { get as request } from "node:http";
import type { Browser, Page } from "playwright-core";
import { ignoreNotFound } from "../../../lib/engine/connect";
import type { LabCheckout } from "../../support/lab/checkout";
import { expectAgreement, listRunningNodes, startManualTestNode } from "../../support/lab/cluster";
import { Dashboard, PHONE, terminalOf } from "../../support/lab/dashboard";
import { eventually, get, portOf } from "../../support/lab/observe";

/**
 * Declares the tests of the dashboard in a browser. They begin and end with a lab in which s1 and s2 serve.
 * slow/dashboard.test.ts has the updates.
 */
export function testLivePage(getLab: () => LabCheckout): void {
  let lab: LabCheckout;
  let dashboard: Dashboard;
  let url: string;
  let browser: Browser;
  let page: Page;

  beforeAll(async () => {
    lab = getLab();
    dashboard = await Dashboard.open(terminalOf(lab));
    ({ browser, page, url } = dashboard);
    await awaitAllServing();
  });
  afterAll(async () => {
    await dashboard?.close();
    await lab.container("s9").stop().catch(ignoreNotFound);
    await expectAgreement(lab);
  });

  const awaitText: Dashboard["awaitText"] = (...args) => dashboard.awaitText(...args);

  /** Waits until the page says that all running nodes serve. @returns their names */
  async function awaitAllServing(): Promise<string[]> {
    const nodes = await listRunningNodes(lab);
    const manual = nodes.length > 2 ? ", plus 1 manually added node" : "";
    await awaitText("#headline", new RegExp(`^2 of 2 nodes serve${manual}$`));
    return nodes.map(({ name }) => name);
  }

  test("the page shows the nodes and the traffic, and one that is opened later shows the earlier traffic and updates", async () => {
    await awaitText("#headline", "2 of 2 nodes serve");
    // The page shows the requests of the last 1.5 s.
    await eventually(async () => {
      await Promise.all(Array.from({ length: 40 }, () => get(portOf(lab, "httpPort"))));
      const traffic = await page.locator("#traffic").innerText();
      expect(traffic).toMatch(
        /^ha \([\d.]+\): [1-9]\d* requests\/s · no errors · 95 % within \d+ ms$/,
      );
    });

    const later = await browser.newPage();
    await later.goto(`${url}?a=1`);
    await later.getByText(/^Requests: peak of [1-9]\d*\/s$/).waitFor();
    await later.getByText("Errors: 0").waitFor();
    expect(dashboard.last.snapshot.history.updates).not.toEqual([]);
    await later.close();
  });

  test("a new node appears on the page, and a stopped one is listed first, with the command that starts it", async () => {
    await startManualTestNode(lab, "s9");
    await awaitText("#nodes", "s9");
    await awaitText("#events", /The balancer added s9 \(Runtime API, \d+ ms\)\.\n\+ server s9 /);
    await awaitText("#headline", "2 of 2 nodes serve, plus 1 manually added node");
    const parts = [
      "container: running",
      "gossip: alive",
      "/nodes: yes",
      "haproxy.cfg: yes",
      "HAProxy: UP",
    ];
    const timeline = parts.map((part) => `${part}\\s+\\+\\d\\.\\d\\d s`).join("\\s+");
    await awaitText("#nodes", new RegExp(`s9\\s[^]*${timeline}`));

    await lab.container("s2").stop({ t: 10 });
    await awaitText("#nodes", /^s2\s+stopped/);
    await awaitText("#headline", "1 of 2 nodes serve");
    // On a busy machine, a failed health check or the container's exit can precede the removal.
    await awaitText("#events", "s2 is stopped.");
    await awaitText("#events", /The balancer removed s2[^]*The balancer added s9/);
    await awaitText("#problems", `s2 is stopped.\n\nRun: npx pulumi up --stack ${lab.stack}`);
    await lab.container("s2").start();
    await awaitText("#headline", "2 of 2 nodes serve, plus 1 manually added node");
    await awaitText("#events", /s2 serves after \d+\.\d s\./);
  });

  test("a dead balancer is an outage, and the page keeps updating after its restart", async () => {
    const nodes = await awaitAllServing();
    await lab.container("ha").kill();
    await awaitText("#headline", "The site is down");
    await awaitText("#traffic", "traffic is not measured");
    await awaitText("#history", /Errors: the balancer was down for \d+ s/);
    expect(await page.locator("#nodes").innerText()).not.toMatch(/requests\/s|\+\d/);
    await dashboard.takeScreenshots("dead balancer");
    await lab.container("ha").start();
    await awaitText("#events", /^\S+ ha serves after/m);
    // The page must not report this before the balancer really serves.
    expect((await get(portOf(lab, "httpPort"))).status).toBe(200);
    expect(await awaitAllServing()).toEqual(nodes);
  });

  test("a closed site says so, with the command that opens it", async () => {
    await lab.run("close");
    await awaitText("#headline", "The site is closed");
    await awaitText("#closed", `Run: npx scaling-lab open --stack ${lab.stack}`);
    await dashboard.takeScreenshots("closed");
    await lab.run("open");
    await awaitAllServing();
  });

  test("without news the page is grey, its button stays on it, and it recovers by itself", async () => {
    const expectGrey = async (reason: string) => {
      await awaitText("#traffic", reason);
      expect([await page.title(), await page.locator("body").getAttribute("class")]).toEqual([
        "No current data",
        "stale",
      ]);
    };
    dashboard.live.kill("SIGSTOP");
    await expectGrey("sends no news");
    await dashboard.takeScreenshots("no news");
    dashboard.live.kill("SIGCONT");
    await awaitAllServing();

    dashboard.live.kill("SIGKILL");
    await expectGrey("live has stopped");
    await page.getByRole("button").click({ force: true });
    const restartedAt = Date.now();
    await dashboard.startLive();
    await awaitAllServing();
    expect([page.url(), await page.locator("#visits").innerText()]).toEqual([url, ""]);
    expect(dashboard.last.snapshot.history.steps.filter(({ from }) => from < restartedAt)).toEqual(
      [],
    );
  });

  test("the button sends requests and keeps the focus, and only news is announced to a screen reader", async () => {
    // Simulates a form on another website.
    const foreign = { method: "POST", headers: { origin: "http://localhost:1" } };
    expect((await fetch(`${url}visits`, foreign)).status).toBe(403);
    expect(await page.locator("#visits").innerText()).toBe("");
    await page.evaluate(`
      window.announcements = 0;
      new MutationObserver(() => announcements++).observe(
        document.querySelector("[role=status]"),
        { subtree: true, childList: true, characterData: true },
      );`);
    await page.getByRole("button").focus();
    await page.keyboard.press("Enter");
    await awaitText("#visits", /^\d{2,} requests sent, 0 lost$/);
    expect(await page.getByRole("button").isDisabled()).toBe(true);
    expect(await page.evaluate("[document.activeElement.id, announcements]")).toEqual(["visit", 0]);
  });

  test("another website cannot read the data by DNS rebinding", async () => {
    const status = new Promise((resolve, reject) => {
      const options = { headers: { host: "attacker.example" } };
      request(`${url}events`, options, ({ statusCode }) => resolve(statusCode)).on("error", reject);
    });
    expect(await status).toBe(403);
  });

  test("HTML in the name of a node is escaped", async () => {
    const { snapshot } = dashboard.last;
    const name = `<img src=x onerror="document.title='owned'">`;
    const data = JSON.stringify({ ...snapshot, nodes: [{ ...snapshot.nodes[0], name }] });
    const other = await browser.newPage();
    await other.route("**/events", (route) =>
      route.fulfill({ contentType: "text/event-stream", body: `data: ${data}\n\n` }),
    );
    await other.goto(url);
    await other.getByText(name).waitFor();
    expect(await other.locator("img").count()).toBe(0);
  });

  test("the page fits on the screen of a phone", async () => {
    await page.setViewportSize(PHONE);
    expect(await page.evaluate("document.documentElement.scrollWidth")).toBe(PHONE.width);
    expect((await page.getByRole("button").boundingBox())!.height).toBeGreaterThanOrEqual(44);
  });

  test("the web application's page counts the views of a session and fits on a phone", async () => {
    const visit = await browser.newPage({ viewport: PHONE });
    for (const views of [1, 2]) {
      await visit.goto(`http://127.0.0.1:${portOf(lab, "httpPort")}/`);
      await visit.getByText(`Views of this session on this node: ${views}`).waitFor();
      expect(await visit.title()).toMatch(/^s\d$/);
    }
    expect(await visit.evaluate("document.documentElement.scrollWidth")).toBe(PHONE.width);
  });

  test("a button on the web application's page shows how the balancer distributes requests", async () => {
    const nodes = await awaitAllServing();
    const visit = await browser.newPage();
    await visit.goto(`http://127.0.0.1:${portOf(lab, "httpPort")}/`);
    await visit.getByRole("button").press("Enter");
    const responses = visit.getByRole("status").locator("span");
    await responses.nth(19).waitFor();
    expect(new Set(await responses.allInnerTexts())).toEqual(new Set(nodes));
    expect(await visit.evaluate("document.activeElement.tagName")).toBe("BUTTON");
  });

  test("the command exits with 0 on Ctrl-C", async () => {
    dashboard.live.kill("SIGINT");
    expect(await once(dashboard.live, "exit")).toEqual([0, null]);
  });
}
