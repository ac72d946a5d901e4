/** The states that each release has stored; see test/states/record.ts. */
import * as record from "../../hosting/release/record";
import { composeServices } from "../../hosting/resources/composeServices";
import type { ComposeServicesInputs } from "../../hosting/resources/servicesInputs";
import { listStored } from "../../hosting/stored";
import { findRecordedNetwork } from "../../lib/site/renamedNetwork";
import { upgradeInputs } from "../../lib/state/upgradeState";
import { listEarlierVersions } from "../../lib/state/versions";
import { defineLabProvider } from "../../plugins/lab/main";
import { listVisitorPaths } from "../../rollout/state";
import * as summary from "../../summary/state";
import { readReleasedRuns } from "../../swarm/state";
import { RELEASES } from "../support/releases/release";
import {
  FIRST_RELEASES,
  kindOf,
  openStoredState as open,
  readStoredState,
  SITE,
  STORED_STATES,
} from "../support/releases/storedStates";

const SHOPS = STORED_STATES.filter((name) => kindOf(name) === "shop");

test.each(RELEASES)("release %s has a stored state", (release) => {
  expect(STORED_STATES).toContain(`${release}-lab`);
});

test.each(Object.entries(FIRST_RELEASES))(
  "the kind %s is stored by its first and its last release",
  (kind, first) => {
    expect(STORED_STATES).toEqual(
      expect.arrayContaining([`${first}-${kind}`, `${RELEASES.at(-1)}-${kind}`]),
    );
  },
);

describe.each(STORED_STATES)("the state %s", (name) => {
  const kind = kindOf(name);
  const state = open(name);

  test("has the site's id, network, containers, haproxy.cfg and version", () => {
    expect(state.labId).toMatch(/^[\da-f]{16}$/);
    expect(state.network).toMatch(kind === "swarm" ? /^\w{25}$/ : /^[\da-f]{64}$/);
    expect(findRecordedNetwork(state)).toMatchObject({ name: "e2e-state-heig" });
    expect([...state.labels.keys()]).toEqual(
      expect.arrayContaining(["e2e-state-ha", "e2e-state-s1"]),
    );
    expect(state.haproxyConfig).toContain("server s1 ");
    expect(state.proxy).toBeDefined();
    // A program has no rollback, so it records no version. The switched site has a prebuilt image.
    expect(state.release === undefined).toBe(kind === "program");
    if (state.release && kind !== "switched") {
      expect([...state.imageIds.values()]).toContain(state.release.image);
    }
    expect(listEarlierVersions(state.release)).toEqual([]);
  });

  test("is read by hosting", () => {
    const hasComposeFile = kind === "shop" || kind === "switched";
    expect(state.namePrefix).toBe("e2e-state-");
    // 4f30ce2 has not built the web service's image under its Compose name, and a program builds its image itself.
    const isUnnamed = name === "4f30ce2-shop" || kind === "program";
    expect(state.deployed[""]).toBe(isUnnamed ? undefined : state.release!.image);
    expect(state.sharedProxies).toHaveLength(kind === "shared" ? 1 : 0);
    expect(state.services?.web).toBe(hasComposeFile ? "web" : undefined);
    expect(listStored(state, "ComposeProject")).toHaveLength(hasComposeFile ? 1 : 0);
    const deployed = record.readDeployedProject(state, "e2e-state-shop");
    expect(deployed?.isUnfinished).toBe(hasComposeFile ? false : undefined);
    expect(record.hasUnfinishedUpdate(state)).toBe(false);
    expect(record.findHalfRelease(state, [])).toBeUndefined();
    expect(record.listUnrestored(state)).toEqual([]);
    expect(record.findCheckTime(state)).toBeGreaterThanOrEqual(0);
  });

  test("is read by the summary, the rollout and the Swarm", () => {
    const isLatest = name.startsWith(RELEASES.at(-1)!);
    expect(summary.listRecordedContainers(state)).toEqual(expect.arrayContaining(["ha", "s1"]));
    expect(summary.isRecordedAsStopped(state, "e2e-state-s1")).toBe(false);
    const sources = summary.findRecordedSources(state);
    if (isLatest || sources) expect(sources).toHaveProperty("settings.shown");
    expect(listVisitorPaths(state)).toEqual([]);
    const runs = Object.keys(readReleasedRuns(state));
    expect(runs).toEqual(kind === "swarm" ? ["s1", "s2"] : []);
  });

  test("has only resource types that the lab provider knows", () => {
    // The provider drops an unknown type from the state, which suits this one: it only held a hash.
    const known = [...Object.keys(defineLabProvider().resources), "lab:index:StatsPassword"];
    const managed = readStoredState(name).filter(({ id, type }) => id && type.startsWith("lab:"));
    expect(managed).not.toEqual([]);
    expect(known).toEqual(expect.arrayContaining(managed.map(({ type }) => type)));
  });

  test("has no temporary folder and no secret of its recording", () => {
    const text = JSON.stringify(readStoredState(name));
    expect(text).not.toMatch(/\/(tmp|home|root|Users)\/|PRIVATE KEY|\$2[aby]\$/);
    expect(new Set(text.match(/(?<![\w+/])[\w+/]{43}=/g))).toEqual(new Set([`${"A".repeat(43)}=`]));
    const passwords = [...text.matchAll(/password":"([^"]+)"/gi)].map(([, value]) => value);
    // The summary has a short digest of each password.
    expect(
      passwords.filter((value) => value !== SITE.password && !/^[\da-f]{8}$/.test(value)),
    ).toEqual([]);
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
  const { isUnfinished, names, released } = record.readDeployedProject(
    open(name),
    "e2e-state-shop",
  )!;
  expect(names.sort()).toEqual(["store", "web", "worker"]);
  expect(released.images.web).toMatch(/^sha256:/);
  expect(isUnfinished).toBe(false);
});
