/**
 * A real application is never worse off behind the balancer than under Docker Compose. Each case measures one
 * application under Compose, migrates it, measures it again, and compares. The figures are printed as a table.
 */
import { loadavg } from "node:os";
import { resolve } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { eventually } from "../../../support/lab/observe";
import { RealSite, type RealApp } from "../../../support/projects/realSite";
import {
  ChatUsers,
  fetchPage,
  visitDuring,
  visitInBurst,
  type Visit,
  type Visits,
} from "../../../support/traffic/realVisitors";

const MINUTE_MS = 60_000;
const MAX_CHECKS_PER_MINUTE = 2;

/** Results by situation. A number counts something that the application or its users should be spared. */
type Figures = Record<string, Visits | number>;

const fixture = (name: string) => resolve(__dirname, "../../../support/realApps", name);

const table = [["application", "situation", "Compose", "balancer", "load average"]];
let site: RealSite;

afterEach(() => site.remove());
afterAll(() => {
  const widths = table[0].map((_, column) => Math.max(...table.map((row) => row[column].length)));
  const formatRow = (row: string[]) => row.map((cell, i) => cell.padEnd(widths[i])).join("  ");
  console.log(table.map(formatRow).join("\n"));
});

function formatFigure(figure: Visits | number): string {
  if (typeof figure === "number") return String(figure);
  const { count, lost, slowestMs } = figure;
  const reasons = lost.length > 0 ? ` (${[...new Set(lost)].join(", ")})` : "";
  return `${lost.length} of ${count} lost${reasons}, slowest ${(slowestMs / 1000).toFixed(1)} s`;
}

/**
 * Measures under Compose and behind the balancer. Fails if the balancer loses more visits than Compose, or if any
 * visitor gets an error page from it or from the application.
 */
async function compare<T extends Figures>(name: string, app: RealApp, measure: () => Promise<T>) {
  site = await RealSite.create(name, app);
  await site.startWithCompose();
  const compose = await measure();
  const composeLoad = loadavg()[0];
  await site.migrate();
  const balancer = await measure();
  const load = [composeLoad, loadavg()[0]].map((average) => average.toFixed(1)).join(", ");

  const problems: string[] = [];
  for (const [situation, figure] of Object.entries(balancer)) {
    const control = compose[situation];
    table.push([name, situation, formatFigure(control), formatFigure(figure), load]);
    if (typeof figure === "number" || typeof control === "number") continue;
    const hasErrorPage = figure.lost.some((reason) => reason.startsWith("status"));
    if (hasErrorPage || figure.lost.length > control.lost.length || figure.count === 0) {
      problems.push(`${situation}: ${formatFigure(figure)}; Compose: ${formatFigure(control)}`);
    }
  }
  if (problems.length > 0) throw new Error([...problems, "", site.output].join("\n"));
  return { compose, balancer };
}

/** Counts the requests to the busiest node, and the mails, per minute without visitors. */
async function measureRest() {
  // The application logs the last visit after its response.
  await delay(1000);
  // A shorter time is enough to show that nothing else sends requests under Compose.
  const minutes = site.isMigrated ? 1 : 1 / 6;
  const began = Date.now();
  await delay(minutes * MINUTE_MS);
  const { nodes, mail } = await site.readLogs(began, began + minutes * MINUTE_MS);
  const countRequests = (log: string) => log.match(/"[A-Z]+ \//g)?.length ?? 0;
  // A log without requests would also look like rest.
  const since = Date.now();
  await fetchPage(site, "/version");
  await eventually(async () =>
    expect(countRequests((await site.readLogs(since)).nodes.join(""))).toBeGreaterThan(0),
  );
  return {
    checks: Math.max(...nodes.map(countRequests)) / minutes,
    mails: (mail.match(/MESSAGE FOLLOWS/g)?.length ?? 0) / minutes,
  };
}

function measureUpdate(visit?: Visit): Promise<Visits> {
  site.prepareVersion();
  return visitDuring(site, () => site.deploy(), visit);
}

const VOLUME = 'services: { web: { volumes: ["data:/data"] } }\nvolumes: { data: {} }\n';

test.each([
  { title: "chat", name: "chat", files: undefined, options: {} },
  {
    title: "long polling with a volume",
    name: "polling",
    files: { "compose.override.yaml": VOLUME },
    options: { transports: ["polling"], withCredentials: true },
  },
])("Socket.IO, $title: everybody gets every message", async ({ name, files, options }) => {
  const { compose, balancer } = await compare(
    name,
    { fixture: fixture("chat"), files },
    async () => {
      const users = new ChatUsers(site, 4, options);
      try {
        return {
          "missed messages": await users.countMissedMessages(),
          burst: await visitInBurst(site, 4),
          update: await measureUpdate(),
          "missed messages after the update": await users.countMissedMessages(),
        };
      } finally {
        users.close();
      }
    },
  );
  const complete = { "missed messages": 0, "missed messages after the update": 0 };
  expect(compose).toMatchObject(complete);
  expect(balancer).toMatchObject(complete);
});

test("Django: a busy worker is not down, and the owner learns how to stop the error mails", async () => {
  const app = { fixture: fixture("django"), host: "shop.test" };
  const { balancer } = await compare("django", app, async () => {
    const advice = site.isMigrated
      ? [site.output, await site.run("npx scaling-lab status || true")]
      : [];
    const { checks, mails } = await measureRest();
    const figures = {
      "checks a minute": checks,
      "error mails a minute": mails,
      "commands that do not name healthHost": advice.filter((text) => !text.includes("healthHost"))
        .length,
      "export of 15 s": await visitDuring(site, () => fetchPage(site, "/export")),
      burst: await visitInBurst(site, 4),
    };
    if (site.isMigrated) await site.run(`npx pulumi config set healthHost ${app.host}`);
    return {
      ...figures,
      update: await measureUpdate(),
      "error mails a minute with healthHost": (await measureRest()).mails,
    };
  });
  expect(balancer["checks a minute"]).toBeLessThanOrEqual(MAX_CHECKS_PER_MINUTE);
  expect(balancer["error mails a minute"]).toBeLessThanOrEqual(MAX_CHECKS_PER_MINUTE);
  expect(balancer).toMatchObject({
    "commands that do not name healthHost": 0,
    "error mails a minute with healthHost": 0,
  });
});

/** Submits the form of WordPress's installer, as soon as the database accepts connections. */
const installWordPress = () =>
  eventually(async () => {
    const body = new URLSearchParams({
      weblog_title: "Bakery",
      user_name: "owner",
      admin_password: "of a test",
      admin_password2: "of a test",
      admin_email: "owner@shop.test",
    });
    const url = `http://127.0.0.1:${site.port}/wp-admin/install.php?step=2`;
    await (await fetch(url, { method: "POST", body })).text();
    await readBlog(site);
  });

const readBlog: Visit = async () => {
  const body = await fetchPage(site);
  if (!body.includes("<title>Bakery"))
    throw new Error("the page lacks the title from the database");
};

test("WordPress with MariaDB: a burst is served late, and an update holds the requests", async () => {
  const { balancer } = await compare("wordpress", { fixture: fixture("wordpress") }, async () => {
    if (!site.isMigrated) await installWordPress();
    return {
      "checks a minute": (await measureRest()).checks,
      burst: await visitInBurst(site, 4, readBlog),
      update: await measureUpdate(readBlog),
    };
  });
  expect(balancer["checks a minute"]).toBeLessThanOrEqual(MAX_CHECKS_PER_MINUTE);
});
