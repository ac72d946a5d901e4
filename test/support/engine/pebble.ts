/** Runs Pebble, Let's Encrypt's test certificate authority, in a lab's network. No request leaves this machine. */
import { execFileSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import type Docker from "dockerode";
import { runInContainer } from "../../../lib/engine/exec";
import { removeContainer } from "../../../lib/engine/remove";
import type { LabCheckout } from "../lab/checkout";

const PROGRAM = "github.com/letsencrypt/pebble/v2/cmd/pebble@v2.10.3";
const cache = resolve(__dirname, "../../../node_modules/.cache/pebble");
/** Pebble's host name in the lab's network. */
const NAME = "pebble";

export class Pebble {
  readonly server = `https://${NAME}:14000/dir`;

  private constructor(
    /** The self-signed certificate of Pebble's HTTPS endpoint. */
    readonly root: string,
    private readonly container: Docker.Container,
    private readonly network: () => Docker.Network,
    private readonly folder: string,
  ) {}

  /**
   * Starts Pebble in the network of a running lab.
   *
   * @param lifetime validity of the issued certificates, in seconds
   */
  static async start(
    lab: Pick<LabCheckout, "config" | "container" | "host">,
    lifetime = 90 * 24 * 3600,
  ): Promise<Pebble> {
    if (!existsSync(join(cache, "pebble"))) {
      const env = { ...process.env, CGO_ENABLED: "0", GOBIN: cache };
      execFileSync("go", ["install", PROGRAM], { env });
    }
    const folder = mkdtempSync(join(cache, "run-"));
    const request = `req -x509 -newkey rsa:2048 -nodes -subj /CN=${NAME} -addext subjectAltName=DNS:${NAME}`;
    const files = ["-keyout", "key.pem", "-out", "cert.pem"];
    execFileSync("openssl", [...request.split(" "), ...files], { cwd: folder, stdio: "ignore" });
    const settings = {
      listenAddress: ":14000",
      managementListenAddress: ":15000",
      httpPort: 80,
      tlsPort: 443,
      certificate: "/run/pebble/cert.pem",
      privateKey: "/run/pebble/key.pem",
      profiles: { default: { description: "for tests", validityPeriod: lifetime } },
    };
    writeFileSync(join(folder, "config.json"), JSON.stringify({ pebble: settings }));
    const balancer = await lab.container("ha").inspect();
    const [network] = Object.keys(balancer.NetworkSettings.Networks);
    const name = `${lab.config.namePrefix}${NAME}`;
    await removeContainer(lab.host.engine.getContainer(name));
    const container = await lab.host.engine.createContainer({
      name,
      Image: "debian:trixie-slim",
      Entrypoint: ["/opt/pebble/pebble", "-config", "/run/pebble/config.json"],
      Env: ["PEBBLE_VA_NOSLEEP=1"],
      HostConfig: { Binds: [`${cache}:/opt/pebble:ro`, `${folder}:/run/pebble:ro`] },
      NetworkingConfig: { EndpointsConfig: { [network]: { Aliases: [NAME] } } },
    });
    await container.start();
    const root = readFileSync(join(folder, "cert.pem"), "utf8");
    return new Pebble(root, container, () => lab.host.engine.getNetwork(network), folder);
  }

  /** Makes Pebble resolve these host names to an address, through its /etc/hosts instead of DNS. */
  async resolve(address: string, ...names: string[]): Promise<void> {
    const line = `${address} ${names.join(" ")}`;
    const script = `grep -vwF '${names.join("\n")}' /etc/hosts >/tmp/hosts; echo '${line}' >>/tmp/hosts; cat /tmp/hosts >/etc/hosts`;
    await runInContainer(this.container, ["sh", "-c", script]);
  }

  /** Makes Pebble unreachable until {@link join}. */
  leave = (): Promise<unknown> => this.network().disconnect({ Container: this.container.id });
  join = (): Promise<unknown> =>
    this.network().connect({ Container: this.container.id, EndpointConfig: { Aliases: [NAME] } });

  async stop(): Promise<void> {
    await removeContainer(this.container);
    rmSync(this.folder, { recursive: true });
  }
}
