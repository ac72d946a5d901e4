/** The program, run on each stored state, still declares every resource whose deletion would cost data. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { awaitUrl, runProgram, RUNNING, type Registered } from "../support/mocks/program";
import { DEFAULTS, type LabConfig } from "../../lib/settings/labConfig";
import { LoadBalancedSite } from "../../sdk/sites";
import { SWARM_LAB } from "../support/data/labConfig";
import {
  kindOf,
  openStoredState,
  SITE,
  STORED_STATES,
  type Kind,
} from "../support/releases/storedStates";
import { Shop } from "../support/shop/shop";

/** These hold the volumes, the certificates, the services with their data, the rollback history, and the site's id. */
const HOLDS_DATA = /:(Volume|ImageVolumes|ComposeProject|ComposeServices|Release|Identity)$/;

const folder = mkdtempSync(join(tmpdir(), "stored-"));
writeFileSync(join(folder, "Dockerfile"), SITE.dockerfile);
const shop = new Shop(`${SITE.name}-shop`, SITE.shop);
const switched = new Shop(`${SITE.name}-shop`, SITE.switched);
afterAll(() => {
  rmSync(folder, { recursive: true });
  shop.remove();
  switched.remove();
});

const SETTINGS: Record<Kind, Partial<LabConfig>> = {
  lab: {},
  folder: { app: folder },
  shop: { app: shop.compose, appPort: 8000, routes: { store: "/store" } },
  switched: { app: switched.compose, appPort: 8000 },
  shared: SITE.shared,
  swarm: SWARM_LAB,
  program: {},
};

const declareSite = () => awaitUrl(new LoadBalancedSite(SITE.name, { image: "web", port: 8000 }));

/** The end of a URN: the types of the resource and its parents, and its name. */
function identify({ name, options, type }: Registered, all: Registered[]): string {
  const parent = all.find((other) => options.parent!.endsWith(`${other.type}::${other.name}`));
  const parentTypes = parent ? `${identify(parent, all).split("::")[0]}$` : "";
  return `${parentTypes}${type}::${name}`;
}

test.each(STORED_STATES)("the preview of %s deletes no data", async (name) => {
  const kind = kindOf(name);
  const state = openStoredState(name);
  const config = { ...DEFAULTS, ...SETTINGS[kind], stack: SITE.name, namePrefix: `${SITE.name}-` };
  const program = kind === "program" ? declareSite : undefined;
  const { registered } = await runProgram(config, { ...RUNNING, state }, program);

  const declared = new Map(registered.map((one) => [identify(one, registered), one.inputs.name]));
  const stored = state.resources.filter(({ type }) => HOLDS_DATA.test(type));
  expect(stored).not.toEqual([]);
  // A volume or a project with another name would be replaced.
  const names = stored.map(({ outputs, urn }) => [
    urn.split("::").slice(2).join("::"),
    outputs?.name,
  ]);
  expect([...declared]).toEqual(expect.arrayContaining(names));
});
