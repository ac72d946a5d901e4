/** The project in realApps/smallServices: a web server that starts at once, and shell commands as the other services. */
import { ManualReader } from "../manual/manualReader";

/** A service with the application's image. */
export const APP = { build: ".", init: true, restart: "unless-stopped" };

export const WEB = { ...APP, ports: ["127.0.0.1:${WEB_PORT}:8000"] };

export const IDLE = "sleep infinity";

export class SmallServices extends ManualReader {
  /** Creates the project with version 1, without deploying it. */
  async prepare(services: object, files: Record<string, string> = {}): Promise<void> {
    await this.create("smallServices");
    // An image that no other test has, so that removing it affects no other site.
    this.write({ "app/site": this.name, ...files });
    this.setServices(services);
    await this.install();
    await this.init();
    await this.type("npx pulumi stack select --create dev");
  }

  /** The services can mount the volume `data`. */
  setServices(services: object): void {
    this.write({ "compose.yaml": JSON.stringify({ services, volumes: { data: {} } }) });
  }
}
