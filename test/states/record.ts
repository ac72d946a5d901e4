/**
 * Deploys sites with a release, and stores their states in this folder for test/unit/releasedStates.test.ts. Without a kind,
 * it records all kinds:
 *
 *     node --require ./typescript.cjs test/states/record.ts COMMIT [KIND...]
 */
import { execFileSync } from "node:child_process";
import { mkdirSync, writeFileSync } from "node:fs";
import { dirname, join, relative } from "node:path";
import { findFreePortRange } from "../../lib/checks/freePorts";
import { runCommand } from "../../tools/cli/command";
import prepareEngineTests from "../support/jest/prepareEngine";
import { engine, LabCheckout } from "../support/lab/checkout";
import { portOf } from "../support/lab/observe";
import { SwarmLab } from "../support/lab/swarmLab";
import { filesIn, UserProject } from "../support/projects/userProject";
import { asReleased } from "../support/releases/release";
import { SITE, writeStoredState, type Kind } from "../support/releases/storedStates";
import { Shop } from "../support/shop/shop";

const WITHOUT_ROUTES = ["4f30ce2", "605d0f1"];

/** The state of a site, without the temporary folders that it was deployed from. */
async function exportState(released: LabCheckout, shop?: Shop): Promise<string> {
  let text = await released.succeed("stack", "export", "--show-secrets", "--stack", released.stack);
  text = text.replaceAll(released.folder, "/checkout");
  if (!shop) return text;
  const projects = dirname(shop.folder);
  text = text.replaceAll(projects, "/projects");
  return text.replaceAll(relative(released.folder, projects), "../projects");
}

/** Deploys one node, and removes the site again. @param prepare gets the released version, before the update */
async function recordSite(
  version: string,
  prepare?: (released: LabCheckout, lab: LabCheckout) => Promise<void>,
  shop?: Shop,
): Promise<string> {
  const lab = await LabCheckout.create(SITE.name);
  const released = asReleased(lab, version);
  try {
    await lab.configure("nodeCount", 1);
    if (shop) await lab.configure("app", shop.compose);
    await prepare?.(released, lab);
    await released.up();
    return await exportState(released, shop);
  } finally {
    await released.pulumi("destroy", "--yes", "--skip-preview", "--stack", lab.stack);
    if (shop) execFileSync("docker", ["compose", "--project-name", shop.name, "down"]);
    await lab.remove(...(shop ? [shop.name] : []));
    shop?.remove();
  }
}

async function recordShop(version: string): Promise<string> {
  const shop = new Shop(`${SITE.name}-shop`, SITE.shop);
  const externalVolumes = Object.values(shop.externalVolumes);
  for (const Name of externalVolumes) await engine.createVolume({ Name });
  const addRoute = async (_: LabCheckout, lab: LabCheckout) => {
    if (WITHOUT_ROUTES.includes(version)) return;
    await lab.succeed("config", "set", "--path", "routes.store", "/store", "--stack", lab.stack);
  };
  try {
    return await recordSite(version, addRoute, shop);
  } finally {
    for (const name of externalVolumes) await engine.getVolume(name).remove();
  }
}

/** Docker Compose runs the project first. */
function recordSwitched(version: string): Promise<string> {
  const shop = new Shop(`${SITE.name}-shop`, SITE.switched);
  execFileSync("docker", ["compose", "--file", shop.compose, "up", "--detach"]);
  return recordSite(version, undefined, shop);
}

const recordFolder = (version: string) =>
  recordSite(version, async (released, lab) => {
    mkdirSync(join(released.folder, "app"));
    writeFileSync(join(released.folder, "app/Dockerfile"), SITE.dockerfile);
    await lab.configure("app", "app");
  });

/** Nothing listens at that certificate authority, so the site keeps its self-signed certificate. */
const recordShared = (version: string) =>
  recordSite(version, async (_, lab) => {
    const httpsPort = portOf(lab, "nodePorts") + 19;
    const settings = { ...SITE.shared, httpsPort, acmeServer: "https://127.0.0.1:9/directory" };
    for (const [key, value] of Object.entries(settings)) await lab.configure(key, String(value));
  });

async function recordSwarm(version: string): Promise<string> {
  const swarm = await SwarmLab.create(SITE.name, {}, (lab) => asReleased(lab, version).up());
  try {
    const text = await exportState(asReleased(swarm.lab, version));
    const { registryPassword, statsPassword } = swarm.lab.config;
    return text
      .replaceAll(String(registryPassword), SITE.password)
      .replaceAll(String(statsPassword), SITE.password);
  } finally {
    await swarm.remove();
  }
}

/** The program in the release's manual. */
async function recordProgram(version: string): Promise<string> {
  const user = new UserProject();
  const page = execFileSync("git", ["show", `${version}:docs/your-program.md`], {
    encoding: "utf8",
  })
    .replaceAll("shop", SITE.name)
    .replace("8080", String(await findFreePortRange(SITE.name, 1)))
    .replace(/^backend: .*\n/m, "");
  user.write(filesIn(page));
  try {
    await user.run(`npm install "${user.pack(version)}" && npx scaling-lab passphrase`);
    await user.run(`npx pulumi config set --secret password ${SITE.password}`);
    await user.run("npx pulumi up --skip-preview");
    const text = await user.run("npx pulumi stack export --show-secrets");
    return text.replaceAll(user.home, "/projects");
  } finally {
    await user.run("npx pulumi destroy --skip-preview");
    await engine.getVolume(`${SITE.name}-database`).remove();
    user.remove();
  }
}

const RECORDERS: Record<Kind, (version: string) => Promise<string>> = {
  lab: recordSite,
  folder: recordFolder,
  shop: recordShop,
  switched: recordSwitched,
  shared: recordShared,
  swarm: recordSwarm,
  program: recordProgram,
};

runCommand(async () => {
  const [version, ...named] = process.argv.slice(2);
  if (version === undefined) throw new Error("name the commit of a release");
  await prepareEngineTests();
  for (const kind of (named.length > 0 ? named : Object.keys(RECORDERS)) as Kind[]) {
    writeStoredState(`${version}-${kind}`, await RECORDERS[kind](version));
  }
});
