/** The project in docs/example, deployed as its README says. */
import { cpSync } from "node:fs";
import { join } from "node:path";
import { Pebble } from "../engine/pebble";
import { engine } from "../lab/checkout";
import { visit } from "../lab/observe";
import { ManualReader } from "../manual/manualReader";
import { underFewVisitors } from "../traffic/fewVisitors";
import { buildDataStores } from "./fullStack";

export const TEMPLATE = "shop/templates/home.html";

export class ExampleSite extends ManualReader {
  readonly domain = `${this.name}.example.com`;
  private pebble?: Pebble;

  get httpsPort(): number {
    return this.ports.nodePorts + 19;
  }

  /**
   * @param heading of the README's section that writes `.env`
   * @returns the output of `init`
   */
  async prepare(heading = "Deploy"): Promise<string> {
    cpSync(join(__dirname, "../../../docs/example"), this.folder, { recursive: true });
    await this.create();
    this.placeholders["127.0.0.1:8000"] = `127.0.0.1:${this.ports.httpPort}`;
    await this.follow("example/README", heading);
    this.edit("compose.yaml", "postgres:17", "e2e-fixture/postgres");
    this.edit(".env", "WEB_PORT=", "WEB_PORT=127.0.0.1:");
    await Promise.all([buildDataStores(), this.install(), this.run("docker compose build web")]);
    return this.init();
  }

  /** Sets `domain`, with a local certificate authority. The site has to run. */
  async setDomain(): Promise<void> {
    const config = { namePrefix: `${this.name}-` };
    this.pebble = await Pebble.start({ config, container: this.container, host: { engine } });
    const balancer = await this.run("npx pulumi stack output balancerAddress", this.directory);
    await this.pebble.resolve(balancer.trim(), this.domain);
    const { root: acmeRoot, server: acmeServer } = this.pebble;
    this.configure({ acmeRoot, acmeServer, domain: this.domain, httpsPort: this.httpsPort });
  }

  setHeading(text: string): void {
    this.edit(TEMPLATE, /<h1>.*<\/h1>/, `<h1>${text}</h1>`);
  }

  override readPage = async () => (await visit(this.httpsPort, this.domain)).body;

  /** Submits the form of the home page. @returns the status */
  upload(name: string, content: string): Promise<string> {
    const address = `${this.domain}:${this.httpsPort}`;
    const token = "a".repeat(32);
    const options = [
      `--silent --insecure --noproxy '*' --resolve ${address}:127.0.0.1 --write-out '%{http_code}'`,
      `--referer https://${address}/ --cookie csrftoken=${token} --form csrfmiddlewaretoken=${token}`,
      `--form 'file=${content};filename=${name}'`,
    ];
    return this.run(`curl ${options.join(" ")} https://${address}/`);
  }

  underLoad = (command: () => Promise<string>) =>
    underFewVisitors(this.httpsPort, command, {
      isSecure: true,
      place: { host: "127.0.0.1", headers: { host: this.domain } },
    });

  override async removeSite(): Promise<void> {
    await this.pebble?.stop();
    await super.removeSite();
  }
}
