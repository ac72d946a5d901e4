/**
 * The steps in which a student builds the cluster. Each check starts, stops and kills fresh containers and observes
 * their behaviour, so it accepts every correct solution. A check still passes once later steps are solved.
 */
import { once } from "node:events";
import { connect } from "node:net";
import { ignoreNoConnection } from "../../lib/engine/errors";
import { NotYet } from "../exercises/notYet";
import { Cluster, printAction, type ClusterContainer } from "./cluster";
import { Evidence, type StepName } from "./evidence";
import {
  STUDENT_CONFIG,
  EVENT_LOG,
  findAgentProblem,
  findConfigProblem,
  findEventProblem,
  findFilesProblem,
  findMembershipProblem,
  findStatsProblem,
  findSupervisionProblem,
  findTrafficProblem,
  formatNames,
  listEvents,
  STUDENT_TEMPLATE,
} from "./problems";

/** @returns what the check observed, as a sentence without a full stop */
type Check = (cluster: Cluster, evidence: Evidence) => Promise<string>;

export interface CourseStep extends StepName {
  check: Check;
}

/** Prefixes a problem with the event after which it appeared. */
const after = (event: string, findProblem: () => Promise<string | undefined>) => async () => {
  const problem = await findProblem();
  return problem && `after ${event}, ${problem}`;
};

const checkThirdNode: Check = async (cluster, evidence) => {
  const { ha, nodes } = cluster;
  if (nodes.length < 3) throw new NotYet(`compose.yaml has only the nodes ${formatNames(nodes)}`);
  await cluster.start(...nodes, ha);
  await cluster.expect(() => findTrafficProblem(cluster, nodes));
  await cluster.expect(() => findStatsProblem(cluster, nodes));
  await evidence.take("three nodes", "stats");
  return `${formatNames(nodes)} get requests`;
};

const checkSupervisor: Check = async (cluster, evidence) => {
  const { ha, nodes } = cluster;
  await cluster.start(...nodes, ha);
  const services: [ClusterContainer, string][] = [
    [nodes[0], "node"],
    [ha, "haproxy"],
  ];
  for (const [member, program] of services) {
    await cluster.expect(() => findSupervisionProblem(member, program));
    await cluster.expect(() => findTrafficProblem(cluster, nodes));
    await member.killProcess(program);
    const killed = `the process \`${program}\` was killed in ${member.name}`;
    await cluster.expect(after(killed, () => findTrafficProblem(cluster, nodes)));
  }
  await cluster.expect(() => findStatsProblem(cluster, nodes));
  await evidence.take("s6 has restarted both programs", "stats", "ps");
  return "s6 restarts the application and HAProxy, and their containers keep running";
};

/** Starts the nodes, lets them try to join, and only then starts `ha`. */
async function startNodesFirst(cluster: Cluster): Promise<void> {
  const { ha, nodes } = cluster;
  await cluster.start(...nodes);
  for (const node of nodes) await cluster.expect(() => findAgentProblem(node));
  // Wait until the nodes' own joins have failed. This join starts later, so it fails later, however slow DNS is.
  await nodes[0].run(`sleep 1; serf join ${ha.service}`);
  await ha.start();
  await cluster.expect(() => findAgentProblem(ha));
}

const checkAgent: Check = async (cluster, evidence) => {
  const { ha, nodes } = cluster;
  await startNodesFirst(cluster);
  await evidence.take("the nodes started first", "members", "logs");
  await Promise.all(nodes.map((node) => node.stop()));
  await cluster.start(...nodes);
  await cluster.expect(() => findMembershipProblem(cluster, nodes));
  await evidence.take("the nodes started after ha", "members", "logs");
  return `if ${ha.name} starts first, its agent knows ${formatNames(nodes)} and their role`;
};

/** Stops `ha`, and makes sure that each node knows it. A node that has missed the leave would reconnect by itself. */
async function stopBalancer(cluster: Cluster): Promise<void> {
  const { ha, nodes } = cluster;
  await ha.stop();
  for (const node of nodes) {
    await cluster.expect(async () => {
      const members = await node.read(`serf members -name=${ha.name} -status='alive|leaving'`);
      return members.trim()
        ? `${node.name} has not noticed that ${ha.name} has stopped`
        : undefined;
    });
  }
  await Promise.all(nodes.map((node) => node.run(`serf force-leave ${ha.name}`)));
}

const checkRejoin: Check = async (cluster, evidence) => {
  const { ha, nodes } = cluster;
  const findProblem = () => findMembershipProblem(cluster, nodes);
  await startNodesFirst(cluster);
  await cluster.expect(after("the nodes started first", findProblem));
  await evidence.take("the nodes started first", "members");
  await stopBalancer(cluster);
  await ha.start();
  await cluster.expect(after(`a restart of ${ha.name}`, findProblem));
  await evidence.take("ha has restarted", "members");
  return `the nodes join if they start first, and again after a restart of ${ha.name}`;
};

const checkHandlers: Check = async (cluster, evidence) => {
  const { ha, nodes } = cluster;
  const [first, second] = nodes;
  const expectEvent = (command: string, node: ClusterContainer, event: string) =>
    cluster.expect(
      after(`docker ${command} ${node.name}`, () => findEventProblem(cluster, node, event)),
    );
  await ha.start();
  for (const node of [first, second]) {
    await node.start();
    await expectEvent("start", node, "member-join");
    await evidence.take(`${node.name} has joined`, "logs");
  }
  if ((await listEvents(cluster, ha)).length > 0) {
    throw new NotYet(`${EVENT_LOG} has a line for ${ha.name}, which is not a node`);
  }
  // The stop comes first: Serf sends its leave message only twice, and a killed member can get both.
  await first.stop();
  await expectEvent("stop", first, "member-leave");
  // Serf detects a failure much faster if a second member confirms it.
  await first.start();
  await cluster.expect(() => findMembershipProblem(cluster, [first, second]));
  await second.kill();
  await expectEvent("kill", second, "member-failed");
  await evidence.take("one node was killed and one was stopped", "events");
  return `${EVENT_LOG} has the nodes that join, leave and fail`;
};

const checkTemplate: Check = async (cluster, evidence) => {
  const { ha, nodes, extras } = cluster;
  const join = async (node: ClusterContainer) => {
    await node.start();
    const findProblem = () => findConfigProblem(cluster, [node], [...nodes, ...extras]);
    await cluster.expect(after(`docker start ${node.name}`, findProblem));
  };
  await ha.start();
  await cluster.expect(() => findAgentProblem(ha));
  await evidence.take("ha alone", "config");
  for (const node of nodes.slice(0, 2)) {
    await join(node);
    await evidence.take(`${node.name} has joined`, "config", "ps", "inspect");
  }
  // Only Handlebars turns this line into a comment with the word "rendered".
  await ha.run(`printf '\\n# {{#if true}}rendered{{/if}}\\n' >>${STUDENT_TEMPLATE}`);
  await join(extras[0]);
  if (!(await ha.read(`cat ${STUDENT_CONFIG}`)).includes("# rendered")) {
    throw new NotYet(`${STUDENT_CONFIG} is not rendered from ${STUDENT_TEMPLATE}`);
  }
  return "after each join, the rendered haproxy.cfg has the new node";
};

const checkNodeFiles: Check = async (cluster, evidence) => {
  const { ha, nodes } = cluster;
  const [first, second] = nodes;
  const expectNodes = async (event: string, expected: ClusterContainer[]) => {
    await cluster.expect(after(event, () => findConfigProblem(cluster, expected)));
    await cluster.expect(after(event, () => findFilesProblem(cluster, expected)));
  };
  await ha.start();
  await first.start();
  // /nodes is checked after the second join, so the previous step's solution shows its failure first.
  await cluster.expect(() => findConfigProblem(cluster, [first]));
  await evidence.take(`${first.name} has joined`, "config", "files");
  await second.start();
  await expectNodes(`docker start ${second.name}`, [first, second]);
  await evidence.take(`${second.name} has joined`, "config", "files", "ps", "inspect");
  // The new agent learns of both nodes at once, so one event has two lines.
  await ha.stop();
  await ha.start();
  await expectNodes(`a restart of ${ha.name}`, [first, second]);
  await second.kill();
  await expectNodes(`docker kill ${second.name}`, [first]);
  await evidence.take(`${second.name} was killed`, "config", "files", "ps");
  await first.stop();
  await expectNodes(`docker stop ${first.name}`, []);
  return "/nodes and haproxy.cfg follow each join, stop and kill";
};

/** Keeps a request open during `work` by sending its headers slowly. @returns whether the request then succeeds */
async function keepRequestOpen(url: string, work: () => Promise<void>): Promise<boolean> {
  const { hostname, port } = new URL(url);
  const socket = connect(Number(port), hostname);
  let response = "";
  socket.on("data", (data) => (response += data.toString()));
  const closed = once(socket, "close").catch(ignoreNoConnection);
  socket.on("error", () => socket.destroy());
  socket.write("GET / HTTP/1.1\r\nhost: ha\r\nconnection: close\r\nx-slow: ");
  const timer = setInterval(() => socket.write("."), 250);
  try {
    await work().finally(() => clearInterval(timer));
    socket.setTimeout(10_000, () => socket.destroy()).write("\r\n\r\n");
    await closed;
  } finally {
    socket.destroy();
  }
  return response.startsWith("HTTP/1.1 200");
}

const checkReload: Check = async (cluster, evidence) => {
  const { ha, nodes, extras } = cluster;
  const expectNodes = async (event: string, expected: ClusterContainer[]) => {
    await cluster.expect(after(event, () => findStatsProblem(cluster, expected)));
    await cluster.expect(after(event, () => findTrafficProblem(cluster, expected)));
  };
  await cluster.start(ha, ...nodes);
  await expectNodes("the start", nodes);
  await evidence.take("the start", "stats", "ps");
  printAction("Opening a request that has to survive the next reload");
  const hasSurvived = await keepRequestOpen(await cluster.findUrl(), async () => {
    await cluster.start(...extras);
    await expectNodes(`docker start ${formatNames(extras)}`, [...nodes, ...extras]);
  });
  if (!hasSurvived) throw new NotYet("HAProxy uses the new node, but it has lost an open request");
  await evidence.take("an extra node has joined", "stats", "ps");
  const [stopped, ...otherNodes] = nodes;
  const remaining = [...otherNodes, ...extras];
  await stopped.stop();
  await expectNodes(`docker stop ${stopped.name}`, remaining);
  await evidence.take(`${stopped.name} was stopped`, "stats", "ps");
  await ha.killProcess("haproxy");
  await expectNodes("haproxy was killed", remaining);
  return "HAProxy follows the members, and an open request survives the reload";
};

/** The steps in the order of the course. The text of each is in workshop/exercises. */
export const STEPS: CourseStep[] = [
  { id: "third", task: 0, check: checkThirdNode },
  { id: "supervisor", task: 1, check: checkSupervisor },
  { id: "agent", task: 2, check: checkAgent },
  { id: "rejoin", task: 2, check: checkRejoin },
  { id: "handlers", task: 3, check: checkHandlers },
  { id: "template", task: 4, check: checkTemplate },
  { id: "files", task: 5, check: checkNodeFiles },
  { id: "reload", task: 6, check: checkReload },
];

/** After a failed check, the containers stay as they are, so that the student can look at them. */
export async function checkStep(step: CourseStep): Promise<string> {
  const cluster = await Cluster.recreate(1);
  const evidence = new Evidence(cluster);
  const summary = await step.check(cluster, evidence);
  evidence.save(step);
  await cluster.restore();
  return summary;
}
