import { spawn, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { get as request } from "node:http";
import { createInterface } from "node:readline";
import type { Browser, Page } from "playwright-core";
import { ignoreNotFound } from "../../../lib/engine/connect";
import { browserStep, openBrowser } from "../../../workshop/browser";
import type { LiveSnapshot } from "../../../tools/live/recorder";
import { completeSetupStep } from "../../../tools/setup/step";
import type { LabCheckout } from "../../support/lab/checkout";
import { expectAgreement, listRunningNodes, startManualTestNode } from "../../support/lab/cluster";
import { eventually, get, portOf } from "../../support/lab/observe";

const PHONE = { width: 360, height: 740 };

/** Declares the tests of the live page in a browser. They begin and end with a lab in which s1 and s2 serve. */
export function testLivePage(getLab: () => LabCheckout): void {
  let lab: LabCheckout;
  let live: ChildProcess;
  let url: string;
  let browser: Browser;
  let page: Page;

  beforeAll(async () => {
    await completeSetupStep(browserStep);
    lab = getLab();
    const command = ["tools/pulumi/bin/scaling-lab", "live", "--stack", lab.stack];
    live = spawn(process.execPath, command, {
      cwd: lab.folder,
      stdio: ["ignore", "pipe", "inherit"],
    });
    const [line] = (await once(createInterface({ input: live.stdout! }), "line")) as [string];
    url = /http:\S+/.exec(line)![0];
    browser = await openBrowser();
    page = await browser.newPage();
    await page.goto(url);
    await awaitAllServing();
  });
  afterAll(async () => {
    await browser?.close();
    live?.kill("SIGKILL");
    await lab.container("s9").stop().catch(ignoreNotFound);
    await expectAgreement(lab);
  });

  /**
   * Waits until the element with the selector `part` shows a text.
   *
   * @returns the whole text of the element
   */
  const awaitText = (part: string, text: string | RegExp): Promise<string> =>
    eventually(async () => {
      const shown = await page.locator(part).innerText();
      expect(shown).toMatch(text);
      return shown;
    });

  /** Waits until the page says that all running nodes serve. @returns their names */
  async function awaitAllServing(): Promise<string[]> {
    const nodes = await listRunningNodes(lab);
    await awaitText("#headline", `${nodes.length} of ${nodes.length} nodes serve`);
    return nodes.map(({ name }) => name);
  }

  /** Reads the current data of the page. */
  async function readSnapshot(): Promise<LiveSnapshot> {
    const { body } = await fetch(`${url}events`);
    let text = "";
    for await (const chunk of body!.pipeThrough(new TextDecoderStream())) {
      text += chunk;
      if (text.includes("\n\n")) break;
    }
    return JSON.parse(text.slice("data: ".length, text.indexOf("\n\n"))) as LiveSnapshot;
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
    await later.goto(url);
    await later.getByText(/^Requests: peak of [1-9]\d*\/s$/).waitFor();
    await later.getByText("Errors: 0").waitFor();
    expect((await readSnapshot()).history.updates).not.toEqual([]);
    await later.close();
  });

  test("a new node appears on the page, and a stopped one is listed first, with the command that starts it", async () => {
    await startManualTestNode(lab, "s9");
    await awaitText("#nodes", "s9");
    await awaitText("#events", /The balancer added s9 \(Runtime API, \d+ ms\)\.\n\+ server s9 /);
    await awaitText("#headline", "3 of 3 nodes serve");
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
    await awaitText("#headline", "2 of 3 nodes serve");
    // On a busy machine, a failed health check or the container's exit can precede the removal.
    await awaitText("#events", "s2 is stopped.");
    await awaitText("#events", /The balancer removed s2[^]*The balancer added s9/);
    await awaitText("#problems", `s2 is stopped.\nnpx pulumi up --stack ${lab.stack}`);
    await lab.container("s2").start();
    await awaitText("#headline", "3 of 3 nodes serve");
    await awaitText("#events", /s2 serves after \d+\.\d s\./);
  });

  test("the page keeps updating after a restart of the balancer", async () => {
    const nodes = await awaitAllServing();
    const restartedAt = Date.now();
    await lab.container("ha").restart();
    const { text } = await eventually(async () => {
      const { events } = await readSnapshot();
      const event = events.find(
        ({ at, text }) => at > restartedAt && text.includes("ha serves after"),
      );
      return event ?? Promise.reject(new Error("the page does not say that ha serves again"));
    });
    await awaitText("#events", text);
    // The page must not report this before the balancer really serves.
    expect((await get(portOf(lab, "httpPort"))).status).toBe(200);
    expect(await awaitAllServing()).toEqual(nodes);
  });

  test("a button sends requests, and the page says how many are lost", async () => {
    // Simulates a form on another website.
    const foreign = { method: "POST", headers: { origin: "http://localhost:1" } };
    expect((await fetch(`${url}visits`, foreign)).status).toBe(403);
    expect(await page.locator("#visits").innerText()).toBe("");
    await page.getByRole("button").click();
    await awaitText("#visits", /^\d{2,} requests sent, 0 lost$/);
    expect(await page.getByRole("button").isDisabled()).toBe(true);
  });

  test("another website cannot read the data by DNS rebinding", async () => {
    const status = new Promise((resolve, reject) => {
      const options = { headers: { host: "attacker.example" } };
      request(`${url}events`, options, ({ statusCode }) => resolve(statusCode)).on("error", reject);
    });
    expect(await status).toBe(403);
  });

  test("HTML in the name of a node is escaped", async () => {
    const snapshot = await readSnapshot();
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
    await visit.getByRole("button").click();
    const responses = visit.getByRole("status").locator("span");
    await responses.nth(19).waitFor();
    expect(new Set(await responses.allInnerTexts())).toEqual(new Set(nodes));
  });

  test("the command exits with 0 on Ctrl-C", async () => {
    live.kill("SIGINT");
    expect(await once(live, "exit")).toEqual([0, null]);
  });
}
