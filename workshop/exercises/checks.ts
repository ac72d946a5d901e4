/**
 * The checks of the numbered exercises, which change or repair the finished lab. Each observes the running site, not
 * the program's files, so it accepts every correct solution.
 */
import { setTimeout as delay } from "node:timers/promises";
import { NotYet } from "./notYet";
import { commandToResume, type RunningSite } from "./site";

export interface LabCheck {
  /**
   * @returns what the check observed, as a sentence
   * @throws NotYet with what is missing
   */
  check(site: RunningSite): Promise<string>;
  /** Reads the names that the student was asked to predict. */
  read?(site: RunningSite): Promise<string>;
}

/** Serf runs its handlers up to 3 s after the event. */
const HANDLED_WITHIN_MS = 4000;

/** Prints the database's reply to PING, or the reason why there is none. */
const PING = `
  const reply = (text) => { console.log(JSON.stringify(text.trim())); process.exit(); };
  const socket = require("node:net").connect(6379, "database", () => socket.write("PING\\r\\n"));
  socket.on("data", (data) => reply(String(data))).on("error", ({ message }) => reply(message));
  setTimeout(reply, 3000, "no response within 3 s");`;

async function checkDatabase(site: RunningSite): Promise<string> {
  const [{ name }] = site.nodes;
  const reply = await site.evaluate<string>(name, PING);
  if (reply !== "+PONG") {
    const problem = `${name} gets no PONG from database:6379: ${reply}`;
    const stopped = await site.listStopped();
    if (stopped.length === 0) throw new NotYet(problem);
    throw new NotYet(
      `${problem}. Stopped: ${stopped.join(", ")}. After a reboot, \`pulumi up\` is not enough; resume with:\n` +
        commandToResume(site.stack),
    );
  }
  if (await site.isDeclared("database")) return `${name} gets a PONG from database:6379`;
  throw new NotYet("the container of the database is not one of Pulumi's resources");
}

/** @param ms how long to watch the service: long enough for s6 to restart it if it is broken */
const checkService = (service: string, ms: number) => async (site: RunningSite) => {
  // Without the service there is no output, which fails the check below.
  const query = `s6-svstat -o up,pid /etc/s6/${service} || true`;
  const read = () => Promise.all(site.nodes.map(({ name }) => site.run(name, "sh", "-c", query)));
  const before = await read();
  await delay(ms);
  for (const [i, state] of (await read()).entries()) {
    const { name } = site.nodes[i];
    if (!state.startsWith("true")) throw new NotYet(`${service} does not run in ${name}`);
    if (state !== before[i]) throw new NotYet(`${service} keeps exiting in ${name}`);
  }
  return `s6 has started ${service} in each node, and it continues to run`;
};

const SEND_REQUESTS = `
  const visit = () => fetch("http://ha/").then((response) => response.json());
  Promise.all(Array.from({ length: 40 }, visit)).then((bodies) => console.log(JSON.stringify(bodies)));`;

async function checkRequests(site: RunningSite): Promise<string> {
  const names = site.nodes.map(({ name }) => name);
  const responses = await site.evaluate<{ tag: string }[]>(names[0], SEND_REQUESTS);
  const idle = names.filter((name) => !responses.some(({ tag }) => tag === name));
  if (idle.length === 0) return `${names.join(", ")} get requests`;
  throw new NotYet(`of ${responses.length} requests, none reaches ${idle.join(", ")}`);
}

const LIST_COLOURED = "serf members -status=alive -tag 'colour=.+' | cut -d ' ' -f 1";

interface Members {
  members: { name: string; tags: Record<string, string> }[];
}

async function checkTag({ run }: RunningSite): Promise<string> {
  const text = await run("ha", "serf", "members", "-format=json", "-status=alive");
  const colours = (JSON.parse(text) as Members).members
    .filter(({ tags }) => tags.role === "backend")
    .map(({ name, tags }) => [name, tags.colour])
    .sort();
  const untagged = colours.filter(([, colour]) => !colour).map(([name]) => name);
  if (colours.length === 0) throw new NotYet("ha knows no member with the role backend");
  if (untagged.length > 0) throw new NotYet(`ha knows no colour of ${untagged.join(", ")}`);
  return `ha knows the colours: ${colours.map((colour) => colour.join(" ")).join(", ")}`;
}

async function checkHandler({ nodes, run }: RunningSite): Promise<string> {
  await delay(HANDLED_WITHIN_MS);
  const [{ name: reader }] = nodes;
  const joined = (await run(reader, "cat", "/tmp/joined")).split("\n").map((line) => line.trim());
  const missing = nodes.map(({ name }) => name).filter((name) => !joined.includes(name));
  if (missing.length > 0) throw new NotYet(`/tmp/joined in ${reader} lacks ${missing.join(", ")}`);
  if (joined.some((line) => /\bha\b/.test(line))) {
    throw new NotYet(`/tmp/joined in ${reader} also contains ha, which has another role`);
  }
  return `/tmp/joined in ${reader} contains ${[...new Set(joined)].filter(Boolean).join(", ")}`;
}

const READ_HEADER = `fetch("http://ha/").then(({ headers }) => console.log(JSON.stringify(headers.get("x-nodes"))))`;

async function checkTemplate(site: RunningSite): Promise<string> {
  const read = () => site.evaluate<string | null>(site.nodes[0].name, READ_HEADER);
  const before = await read();
  if (before === null) throw new NotYet("the responses have no header x-nodes");
  const count = (await site.run("ha", "ls", "/nodes")).trim().split("\n").length;
  if (before !== String(count)) throw new NotYet(`x-nodes is ${before}, but ha has ${count} nodes`);
  const after = await site.withNode(read);
  if (after === String(count + 1)) return `x-nodes was ${before}, and ${after} with one more node`;
  throw new NotYet(`x-nodes was ${before}, and ${after} with one more node`);
}

/** For each file in /nodes, prints its name, its URL, and the tag of the node that responds there. */
const VISIT_NODE_URLS = `
  const { readdirSync, readFileSync } = require("node:fs");
  const visit = async (file) => {
    const url = /^url: *["']?([^"'\\s]+)/m.exec(readFileSync("/nodes/" + file, "utf8"))?.[1];
    const body = url && (await fetch(url).then((response) => response.json()).catch(({ message }) => ({ tag: message })));
    return [file, url, body?.tag];
  };
  Promise.all(readdirSync("/nodes").map(visit)).then((visits) => console.log(JSON.stringify(visits)));`;

async function checkFiles(site: RunningSite): Promise<string> {
  type Visit = [file: string, url?: string, tag?: string];
  const visits = await site.evaluate<Visit[]>("ha", VISIT_NODE_URLS);
  for (const [file, url, tag] of visits) {
    if (!url) throw new NotYet(`/nodes/${file} has no url`);
    if (file !== `${tag}.yaml`) throw new NotYet(`${url} in /nodes/${file} leads to: ${tag}`);
  }
  return `each node responds at the URL in its file: ${visits.map(([, url]) => url).join(", ")}`;
}

async function checkBalance({ run }: RunningSite): Promise<string> {
  const config = await run("ha", "cat", "/usr/local/etc/haproxy/haproxy.cfg");
  const [, algorithm] = /^backend nodes\n[^]*?^ +balance (\S+)/m.exec(config)!;
  if (algorithm === "leastconn") return "HAProxy runs with leastconn";
  throw new NotYet(`HAProxy runs with ${algorithm}`);
}

/** The checks, indexed by exercise number. The exercises' texts are in the Markdown files in this folder. */
export const LAB_CHECKS: LabCheck[] = [
  { check: checkDatabase },
  { check: checkService("clock", 2500) },
  { check: checkTag, read: ({ run }) => run("ha", "sh", "-c", LIST_COLOURED) },
  { check: checkHandler, read: ({ nodes, run }) => run(nodes[0].name, "cat", "/tmp/joined") },
  { check: checkTemplate },
  { check: checkFiles },
  { check: checkBalance },
  { check: checkRequests },
  { check: checkService("app", 25_000) },
  { check: checkService("app", 25_000) },
];
