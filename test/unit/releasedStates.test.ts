/** The states that each release has stored; see test/states/record.ts. */
import { readDeployedProject } from "../../hosting/release/record";
import { composeServices } from "../../hosting/resources/composeServices";
import type { ComposeServicesInputs } from "../../hosting/resources/servicesInputs";
import { readHostingState } from "../../hosting/state";
import { parseStackState } from "../../lib/state/stackState";
import { upgradeInputs } from "../../lib/state/upgradeState";
import { listEarlierVersions } from "../../lib/state/versions";
import { defineLabProvider } from "../../plugins/lab/main";
import { RELEASES } from "../support/releases/release";
import { readStoredState, STORED_STATES } from "../support/releases/storedStates";

const SHOPS = STORED_STATES.filter((name) => name.endsWith("-shop"));

const open = (name: string) => readHostingState(parseStackState(readStoredState(name), "dev"));

test.each(RELEASES)("release %s has a stored state", (release) => {
  expect(STORED_STATES).toContain(`${release}-lab`);
});

describe.each(STORED_STATES)("the state %s", (name) => {
  test("has the site's id, network, containers, haproxy.cfg and version", () => {
    const state = open(name);
    expect(state.labId).toMatch(/^[\da-f]{16}$/);
    expect(state.network).toMatch(/^[\da-f]{64}$/);
    expect([...state.labels.keys()]).toEqual(
      expect.arrayContaining(["e2e-state-ha", "e2e-state-s1"]),
    );
    expect(state.haproxyConfig).toContain("server s1 ");
    expect(state.proxy).toBeDefined();
    expect([...state.imageIds.values()]).toContain(state.release!.image);
    // 4f30ce2 has not built the web service's image under its Compose name, so only `release` names that image.
    expect(state.deployed[""]).toBe(name === "4f30ce2-shop" ? undefined : state.release!.image);
    expect(listEarlierVersions(state.release)).toEqual([]);
  });

  test("has only resource types that the lab provider knows", () => {
    const known = Object.keys(defineLabProvider().resources);
    const managed = readStoredState(name).filter(({ id, type }) => id && type.startsWith("lab:"));
    expect(managed).not.toEqual([]);
    expect(known).toEqual(expect.arrayContaining(managed.map(({ type }) => type)));
  });

  test("has no temporary folder and no gossip key of its recording", () => {
    const text = JSON.stringify(readStoredState(name));
    expect(text).not.toMatch(/\/(tmp|home|root|Users)\//);
    expect(new Set(text.match(/[\w+/]{43}=/g))).toEqual(new Set([`${"A".repeat(43)}=`]));
  });
});

test.each(SHOPS)("%s has the services and the external volumes of its compose file", (name) => {
  const { composeProject, externalVolumes, services } = open(name);
  expect(composeProject).toBe("e2e-state-shop");
  expect(new Set(externalVolumes)).toEqual(
    new Set(["e2e-state-shop-s3-media", "e2e-state-shop_archive"]),
  );
  expect(services).toMatchObject({ folder: "/projects/e2e-state-shop", web: "web" });
  expect(Object.keys(services!.services).sort()).toEqual(["store", "web", "worker"]);
});

test.each(SHOPS)("the provider compares the converted services of %s", async (name) => {
  const { type, inputs } = readStoredState(name).find(({ urn }) =>
    urn.endsWith("ComposeServices::services"),
  )!;
  const last = upgradeInputs(type, inputs!) as ComposeServicesInputs;
  expect(last).toMatchObject(inputs!);
  expect(await composeServices.diff!(last, last)).toEqual({});
});

test.each(SHOPS)("the services of %s count as its last release", (name) => {
  const { isUnfinished, names, released } = readDeployedProject(open(name), "e2e-state-shop")!;
  expect(names.sort()).toEqual(["store", "web", "worker"]);
  expect(released.images.web).toMatch(/^sha256:/);
  expect(isUnfinished).toBe(false);
});
