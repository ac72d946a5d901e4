/** The paths by which visitors reach the site of a shop, and the access rules that have to hold on each of them. */
import { deepStrictEqual } from "node:assert";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { writeStackConfig } from "../../../tools/stack/stackConfig";
import { createTestCertificate } from "../data/certificate";
import type { LabCheckout } from "../lab/checkout";
import { get, portOf, visit } from "../lab/observe";
import type { Traits } from "./shop";

/** Host name of public sites. */
const DOMAIN = "shop.test";
const PASSWORD = "correct-horse-battery";
const LOGIN = { authorization: `Basic ${btoa(`visitor:${PASSWORD}`)}` };
const RULES_FILE = "rules.cfg";
const DENY_RULE = "frontend\n  http-request deny if { path_end /internal }\n";

type Headers = Record<string, string>;
type Send = (page: string, headers: Headers) => Promise<{ status: number; body: string }>;

export class Visitors {
  /** Port of nginx, if the compose file has it. */
  readonly proxyPort: number;
  /** The services that have a route. */
  readonly routed = new Set<string>();
  private readonly httpsPort: number;
  private hasPassword = false;
  private hasDenyRule = false;
  /** The key that lets the owner in while the site is closed. */
  private key?: string;

  constructor(
    private readonly lab: LabCheckout,
    private readonly traits: Traits,
  ) {
    this.httpsPort = portOf(lab, "nodePorts") + 19;
    this.proxyPort = traits.proxy === "https" ? this.httpsPort - 1 : portOf(lab, "httpPort");
  }

  async configure(): Promise<void> {
    const { lab, traits } = this;
    await lab.configure("httpsPort", this.httpsPort);
    await lab.configure("publishAddress", traits.hasIpv6 ? "127.0.0.1,::1" : "127.0.0.1");
    if (traits.isPublic) {
      await lab.configure("domain", DOMAIN);
      await lab.configureSecret("tlsCertificate", createTestCertificate(DOMAIN));
    } else if (traits.isGuarded) {
      // The first secret creates a passphrase. Do that now, because a later one would not match the state's backup.
      await this.setPassword(true);
      await this.setPassword(false);
    }
  }

  /** Routes a path to a service. Without a path, removes the route. */
  async setRoute(service: string, path?: string): Promise<void> {
    if (!path && !this.routed.has(service)) return;
    const args = path
      ? ["set", "--path", `routes.${service}`, path]
      : ["rm", "--path", `routes.${service}`];
    await this.lab.succeed("config", ...args, "--stack", this.lab.stack);
    if (path) this.routed.add(service);
    else this.routed.delete(service);
  }

  async setPassword(isOn: boolean): Promise<void> {
    const { folder, stack } = this.lab;
    if (isOn) await this.lab.configureSecret("sitePassword", PASSWORD);
    else writeStackConfig(stack, "sitePassword", undefined, folder);
    this.hasPassword = isOn;
  }

  setDenyRule(isOn: boolean): void {
    const { folder, stack } = this.lab;
    writeFileSync(join(folder, RULES_FILE), DENY_RULE);
    writeStackConfig(stack, "haproxyLines", isOn ? RULES_FILE : undefined, folder);
    this.hasDenyRule = isOn;
  }

  /** @returns false if the command fails, for example because the balancer does not run */
  async setClosed(isClosed: boolean): Promise<boolean> {
    const { code, output } = await this.lab.run(isClosed ? "close" : "open");
    if (code === 0) this.key = /\?open=(\S+)/.exec(output)?.[1];
    return code === 0;
  }

  get isClosed(): boolean {
    return this.key !== undefined;
  }

  /** Call after the site was removed, because it is open when it is deployed again. */
  discardKey(): void {
    this.key = undefined;
  }

  /** Opens a page as the owner. @returns the words of the response; undefined if the site does not serve */
  async getAsOwner(page = "/"): Promise<string[] | undefined> {
    const send = this.toBalancer("127.0.0.1");
    const response = await send(page, this.ownerHeaders).catch(() => undefined);
    return response?.status === 200 ? response.body.split(" ") : undefined;
  }

  /** Expects that every path has the rules of the current settings. */
  async expectRules(): Promise<void> {
    const closed = this.key ? 503 : undefined;
    const expected = {
      stranger: closed ?? (this.hasPassword ? 401 : 200),
      withPassword: closed ?? 200,
      owner: 200,
      internalPage: this.hasDenyRule ? 403 : 200,
    };
    for (const [name, send] of Object.entries(this.listPaths())) {
      const actual = {
        stranger: (await send("/", {})).status,
        withPassword: (await send("/", LOGIN)).status,
        owner: (await send("/", this.ownerHeaders)).status,
        internalPage: (await send("/internal", this.ownerHeaders)).status,
      };
      deepStrictEqual({ [name]: actual }, { [name]: expected });
    }
  }

  private get ownerHeaders(): Headers {
    return { ...LOGIN, ...(this.key && { cookie: `open-site=${this.key}` }) };
  }

  private toBalancer(address: string): Send {
    return (page, headers) =>
      this.traits.isPublic
        ? visit(this.httpsPort, DOMAIN, page, headers, address)
        : get(portOf(this.lab, "httpPort"), page, headers, address);
  }

  private listPaths(): Record<string, Send> {
    const paths: Record<string, Send> = {};
    for (const address of ["127.0.0.1", ...(this.traits.hasIpv6 ? ["::1"] : [])]) {
      const send = this.toBalancer(address);
      paths[`the balancer on ${address}`] = send;
      for (const service of this.routed) {
        paths[`the route to ${service} on ${address}`] = (page, headers) =>
          send(`/${service}${page}`, headers);
      }
    }
    if (this.traits.proxy === "https") {
      paths["nginx of the compose file"] = (page, headers) =>
        visit(this.proxyPort, "localhost", page, headers);
    }
    return paths;
  }
}
