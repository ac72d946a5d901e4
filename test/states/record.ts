/**
 * Deploys sites with a release, and stores their states in this folder for test/unit/releasedStates.test.ts:
 *
 *     node --require ./typescript.cjs test/states/record.ts COMMIT
 */
import { dirname, relative } from "node:path";
import { runCommand } from "../../tools/cli/command";
import { engine, LabCheckout } from "../support/lab/checkout";
import prepareEngineTests from "../support/jest/prepareEngine";
import { asReleased } from "../support/releases/release";
import { Shop } from "../support/shop/shop";
import { writeStoredState } from "../support/releases/storedStates";

const WITHOUT_COMPOSE_FILES = ["0d1d77e"];
const WITHOUT_ROUTES = ["0d1d77e", "4f30ce2", "605d0f1"];

/** Stores the state of a site, without the temporary folders that it was deployed from. */
async function store(released: LabCheckout, name: string, shop?: Shop): Promise<void> {
  let text = await released.succeed("stack", "export", "--show-secrets", "--stack", released.stack);
  text = text.replaceAll(released.folder, "/checkout");
  if (shop) {
    const projects = dirname(shop.folder);
    text = text.replaceAll(projects, "/projects");
    text = text.replaceAll(relative(released.folder, projects), "../projects");
  }
  writeStoredState(name, text);
}

async function recordLab(version: string): Promise<void> {
  const lab = await LabCheckout.create("e2e-state");
  try {
    const released = asReleased(lab, version);
    await lab.configure("nodeCount", 1);
    await released.up();
    await store(released, `${version}-lab`);
  } finally {
    await lab.remove();
  }
}

async function recordShop(version: string): Promise<void> {
  const lab = await LabCheckout.create("e2e-state");
  const shop = new Shop(`${lab.stack}-shop`, {
    isBuilt: true,
    data: "volume",
    hasExternalVolumes: true,
    store: "started",
    worker: "after",
  });
  const externalVolumes = Object.values(shop.externalVolumes);
  try {
    for (const Name of externalVolumes) await engine.createVolume({ Name });
    const released = asReleased(lab, version);
    await lab.configure("nodeCount", 1);
    await lab.configure("app", shop.compose);
    if (!WITHOUT_ROUTES.includes(version)) {
      await lab.succeed("config", "set", "--path", "routes.store", "/store", "--stack", lab.stack);
    }
    await released.up();
    await store(released, `${version}-shop`, shop);
  } finally {
    await lab.remove(shop.name);
    for (const name of externalVolumes) await engine.getVolume(name).remove();
    shop.remove();
  }
}

runCommand(async () => {
  const [version] = process.argv.slice(2);
  if (version === undefined) throw new Error("name the commit of a release");
  await prepareEngineTests();
  await recordLab(version);
  if (!WITHOUT_COMPOSE_FILES.includes(version)) await recordShop(version);
});
