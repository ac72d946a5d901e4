/**
 * Markers in the secret settings of a running site. test/unit/secrets.test.ts covers what every kind of site declares, and
 * upgrades/slow/releasedSecrets.test.ts what Pulumi stores of it.
 */
import { join } from "node:path";
import { KEY_FILE } from "../../../../lib/plan/containerSettings";
import { SETTINGS } from "../../../../lib/settings/settings";
import { scenario } from "../../../support/jest/scenario";
import { LabCheckout } from "../../../support/lab/checkout";
import { identity, inContainer } from "../../../support/lab/observe";
import {
  configureMarkers,
  findMarkers,
  listFilesWithMarkers,
  markerOf,
  SECRET_KEYS,
} from "../../../support/data/secrets";

const KEYS = SECRET_KEYS.filter((key) => SETTINGS[key].owner !== "swarm");
const NAMES = [...KEYS, "appEnv", "rotated"];

let lab: LabCheckout;
const pulumi = (...args: string[]) => lab.succeed(...args, "--stack", lab.stack);
const up = () => pulumi("up", "--yes", "--skip-preview", "--diff");

async function readLogs(name: string): Promise<string> {
  return String(await lab.container(name).logs({ stdout: true, stderr: true }));
}

beforeAll(async () => {
  lab = await LabCheckout.create("e2e-secrets");
  await lab.configure("app", join(__dirname, "../../../support/rolloutApp"));
  await lab.configure("appPort", 8000);
  await lab.configure("nodeCount", 1);
  await lab.configure("compareSeconds", 0);
  // The first secret creates the passphrase.
  await lab.configureSecret("statsPassword", markerOf("statsPassword"));
  await configureMarkers(lab, KEYS);
  await pulumi("config", "set", "--path", "appEnv.MARKED", markerOf("appEnv"));
  await up();
});
afterAll(() => lab.remove());

scenario("a variable becomes a secret, and is rotated", (test) => {
  test.step("an update encrypts a variable that has become a secret, and keeps the node", async () => {
    expect(findMarkers(await pulumi("stack", "export"), NAMES)).toEqual(["appEnv"]);
    const before = await identity(lab, "s1");

    await configureMarkers(lab, ["appEnv"]);
    expect(findMarkers(await up(), NAMES)).toEqual([]);

    expect(findMarkers(await pulumi("stack", "export"), NAMES)).toEqual([]);
    expect(await identity(lab, "s1")).toEqual(before);
  });

  test.step("a rollout with a new secret shows and stores no secret", async () => {
    await pulumi("config", "set", "--secret", "--path", "appEnv.MARKED", markerOf("rotated"));
    const shown = {
      diff: await pulumi("preview", "--diff"),
      json: await pulumi("preview", "--json", "--show-sames"),
      update: await up(),
      state: await pulumi("stack", "export"),
      status: (await lab.run("status")).output,
      balancer: await readLogs("ha"),
      node: await readLogs("s1"),
    };
    expect(shown.update).toContain("starts spare1");
    expect(await inContainer(lab, "s1", "printenv", "MARKED")).toBe(`${markerOf("rotated")}\n`);

    const gossipKey = (await inContainer(lab, "ha", "cat", KEY_FILE.path)).trim();
    const leaks = Object.entries(shown).flatMap(([place, text]) => {
      const found = [
        ...findMarkers(text, NAMES),
        ...(text.includes(gossipKey) ? ["gossip key"] : []),
      ];
      return found.map((name) => `${place}: ${name}`);
    });
    expect(leaks).toEqual([]);
    // Only the value that was once set in plain text remains in the backend's history.
    expect(listFilesWithMarkers(lab, [...KEYS, "rotated"])).toEqual([]);
  });
});
