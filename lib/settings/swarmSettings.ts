/** The config keys that only a Docker Swarm has; see settings.ts. */
import { existsSync, readdirSync, statSync } from "node:fs";
import { pathOfPage } from "../text/pathOfPage";
import { stringSetting, enumSetting } from "./settingKinds";

export const SWARM_SETTINGS = {
  registry: stringSetting({
    owner: "swarm",
    about:
      "Registry that every engine can reach, with a path if required: `10.0.0.5:5000`, `ghcr.io/OWNER`, `docker.io/ACCOUNT`.",
    validate: expectRegistry,
  }),
  registryUser: stringSetting({
    owner: "swarm",
    about: "User with push and pull access to `registry`.",
    validate: (user) => user === "" && "the user who may push to the registry",
  }),
  registryPassword: stringSetting({
    owner: "swarm",
    isSecret: true,
    about: "Password of `registryUser`.",
    validate: (password) => password === "" && "that user's password",
  }),
  placement: stringSetting({
    owner: "swarm",
    about: "Constraint for the engines that run nodes, such as `node.labels.disk==ssd`.",
    validate: (constraint) =>
      !/^((node|engine)\.[\w.-]+ *[!=]= *[\w.-]+)?$/.test(constraint) &&
      "nothing, or a constraint such as node.labels.disk==ssd",
  }),
  publishMode: enumSetting({
    owner: "swarm",
    default: "host",
    choices: ["host", "ingress"],
    about:
      "How the site's ports are published. With `host`, each engine's port leads to the balancer on that engine. `ingress` uses Docker's routing mesh.",
  }),
};

function expectRegistry(registry: string): string | undefined {
  const [host, ...path] = registry.split("/");
  // Without a dot or a port, Docker treats the first part as a Docker Hub account.
  const isHost = /^[a-z0-9]([a-z0-9.-]*[a-z0-9])?(:\d{1,5})?$/.test(host);
  const isRemote = /[.:]/.test(host) || host === "localhost";
  const isPath = path.every((part) => /^[a-z0-9]+((\.|_|__|-+)[a-z0-9]+)*$/.test(part));
  if (!isHost || !isRemote || !isPath) {
    return "a registry that every engine of the Swarm reaches, such as 10.0.0.5:5000 or ghcr.io/OWNER";
  }
  return registry === "docker.io" ? "your account on Docker Hub: docker.io/ACCOUNT" : undefined;
}

export const explainMoveToSwarm = (): string =>
  `to move a site there, use a new stack: read "From one machine to several" in ${pathOfPage("swarm")}`;

/** Whether the setting `app` names a compose file, or a folder that has one but no Dockerfile. */
export function namesComposeFile(app: string): boolean {
  if (!existsSync(app) || !statSync(app).isDirectory()) return /\.ya?ml$/.test(app);
  const names = readdirSync(app);
  return !names.includes("Dockerfile") && names.some((name) => /compose.*\.ya?ml$/.test(name));
}
