/** Docker's DNS on a Swarm and the health checks of its tasks, as a balancer's `DnsNodes` sees them. */
import dns from "node:dns/promises";
import timersPromises, { setImmediate as settle } from "node:timers/promises";
import { checkHealth, type Failure } from "../../../images/ha/src/checkHealth";
import { DnsNodes } from "../../../images/ha/src/dnsNodes";
import type { Member } from "../../../lib/haproxy/protocol/control";
import type { Declaration } from "../../../lib/haproxy/protocol/declaration";

export interface FakeTask {
  name: string;
  address: string;
  hasPassed: boolean;
}

/** A health check that runs until the test ends it. */
interface OpenCheck {
  task: FakeTask;
  end: (failure?: Failure) => void;
}

export class FakeSwarmDns {
  /** The tasks that DNS lists, by address. */
  readonly listed = new Map<string, FakeTask>();
  readonly checks: OpenCheck[] = [];
  /** The members at the last notification, which is all that the configurator knows. */
  reported: Member[] = [];
  private readonly sleepers: (() => void)[] = [];

  /** Replaces Node.js's DNS and timers until `jest.restoreAllMocks()`. The test file mocks checkHealth.ts. */
  constructor() {
    const records = () => [...this.listed.keys()].map((address) => ({ address, family: 4 }));
    jest.spyOn(dns, "lookup").mockImplementation(async () => records() as never);
    jest.spyOn(dns, "lookupService").mockImplementation(async (address) => ({
      hostname: `x-${this.listed.get(address)!.name}.1.task.x-heig`,
      service: "http",
    }));
    jest
      .spyOn(timersPromises, "setTimeout")
      .mockImplementation(() => new Promise<void>((wake) => this.sleepers.push(wake)));
    jest.mocked(checkHealth).mockImplementation(({ name, address }) => {
      const task = this.listed.get(address) ?? { name, address, hasPassed: false };
      return new Promise((end) => this.checks.push({ task, end }));
    });
  }

  /** Starts a balancer, which sees the tasks that are listed at this moment. */
  async startBalancer(): Promise<void> {
    const declaration = { settings: {}, handMade: { port: 80 } } as Declaration;
    const nodes: DnsNodes = new DnsNodes(declaration, () => (this.reported = nodes.members));
    void nodes.follow();
    await settle();
  }

  async add(name: string, address: string): Promise<void> {
    this.listed.set(address, { name, address, hasPassed: false });
    await this.poll();
  }

  async remove(address: string): Promise<void> {
    this.listed.delete(address);
    await this.poll();
  }

  async endCheck(check: OpenCheck, passes = true): Promise<void> {
    this.checks.splice(this.checks.indexOf(check), 1);
    check.task.hasPassed ||= passes;
    check.end(passes ? undefined : { reason: "GET / returned 500" });
    await settle();
  }

  /** Ends every pause of the balancer, so that it reads DNS again and repeats failed checks. */
  async poll(): Promise<void> {
    for (const wake of this.sleepers.splice(0)) wake();
    await settle();
  }
}
