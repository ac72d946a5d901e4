/** The snapshot has the answers of the preview, the update, the check, `rollback`, `status` and `update` for each case. */
import type { Service } from "../../../../hosting/compose/model";
import { assignRoles } from "../../../../hosting/release/roles";
import { listAnswers, type ServiceCase } from "../../../support/data/serviceAnswers";

jest.mock("../../../../lib/engine/connect", () => ({
  ...jest.requireActual<object>("../../../../lib/engine/connect"),
  connectDocker: jest.fn(),
}));

const APP = { image: "shop" };
const OTHER = { image: "redis" };
const WORKER = { ...APP, restart: "unless-stopped" };
const dependOn = (condition: string): Service => ({
  depends_on: { subject: { condition, required: true } },
});
const AWAITS = dependOn("service_completed_successfully");
const NEEDS = dependOn("service_started");

const SERVICES: Record<string, Omit<ServiceCase, "container">> = {
  "an awaited migration": { subject: APP, web: AWAITS, recorded: "ended" },
  "a migration that nothing waits for": { subject: APP, recorded: "ended" },
  "a bucket setup": { subject: OTHER, recorded: "ended" },
  "a bucket setup with a plain depends_on": { subject: OTHER, web: NEEDS, recorded: "ended" },
  "a worker": { subject: WORKER, recorded: "running" },
  "a worker of an older state": { subject: WORKER },
  "a worker without restart": {
    subject: APP,
    recorded: "running",
  },
  "an unrecorded service with the application's image": { subject: APP },
  "a database that always restarts": { subject: { ...OTHER, restart: "always" } },
  "a database that the nodes need": { subject: OTHER, web: NEEDS },
  "a cache without restart and depends_on": { subject: OTHER },
};
const STATES = ["running", "exited with 0", "stopped", "shut down", "failed", "removed"] as const;

test.each(Object.entries(SERVICES))("%s", async (_name, service) => {
  const lines: string[] = [];
  for (const container of STATES) {
    const answers = await listAnswers({ ...service, container });
    lines.push(`${container.padEnd(13)} | ${answers.join("; ")}`);
  }
  expect(lines.join("\n")).toMatchSnapshot();
});

test.each<[string, Service["environment"], boolean]>([
  ["a URL", { RPC: "http://subject" }, true],
  ["a host and a port", { RPC: "subject:9000" }, true],
  ["a host", { RPC_HOST: "subject" }, true],
  ["another host", { RPC_HOST: "subject.example.com" }, false],
  ["a broker's virtual host", { RABBITMQ_VHOST: "subject" }, false],
  ["a name for metrics", { DD_HOSTNAME: "subject" }, false],
  ["only its name", { ROLE: "subject" }, false],
])(
  "whether a variable with %s leads requests to a worker",
  async (_name, environment, expected) => {
    const answers = await listAnswers({
      subject: WORKER,
      web: { environment },
      container: "running",
    });
    expect(answers.includes("preview: interruption")).toBe(expected);
  },
);

test("a service that always restarts should run, even if an older rollback has recorded it as a job", () => {
  const model = { name: "shop", services: { web: APP, worker: WORKER } };
  expect(
    assignRoles({ model, nodeServices: ["web"] }, { ended: ["worker"] }).worker.shouldRun,
  ).toBe(true);
});
