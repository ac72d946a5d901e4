/**
 * Every kind of site, with a marker in each setting and argument that can hold a secret. Pulumi encrypts a value in the
 * state, and hides it in previews, only if the program registers it as a secret.
 */
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import * as pulumi from "@pulumi/pulumi";
import { awaitUrl, runProgram, type Found } from "../support/mocks/program";
import declareSite from "../../index";
import { NO_NODES } from "../../lib/checks/host";
import { planContainer } from "../../lib/plan/topology";
import type { Key, LabConfig } from "../../lib/settings/labConfig";
import { SETTINGS } from "../../lib/settings/settings";
import { NOT_FOR_COMPONENTS } from "../../sdk/siteArgs";
import { Lab, LoadBalancedSite, type SiteSettings } from "../../sdk/sites";
import { LAB, SWARM_LAB } from "../support/data/labConfig";
import {
  COMPOSE_ENV,
  COMPOSE_FILE,
  COMPOSE_MARKERS,
  findMarkers,
  markerOf,
  markSetting,
  SECRET_KEYS,
} from "../support/data/secrets";

const FOLDER = mkdtempSync(join(tmpdir(), "secrets-"));
afterAll(() => rmSync(FOLDER, { recursive: true }));

const FILES = {
  "plain/Dockerfile": "FROM debian:trixie-slim\n",
  "based/Dockerfile": "ARG BASE\nFROM ${BASE}\n",
  "shop/compose.yaml": COMPOSE_FILE,
  "shop/.env": COMPOSE_ENV,
};
for (const [file, text] of Object.entries(FILES)) {
  mkdirSync(dirname(join(FOLDER, file)), { recursive: true });
  writeFileSync(join(FOLDER, file), text);
}

/** @param spares names of the spare nodes for which the engine has room */
const findRunning = (...spares: string[]): Found => ({
  nodes: ({ config, nodes }) => ({
    running: new Set(nodes.map(({ name }) => name)),
    nodesWithContainer: new Set(nodes.map(({ name }) => name)),
    originalContainers: [],
    spares: {
      nodes: spares.map((name) => ({
        ...planContainer(config, name, "backend"),
        address: "10.20.30.200",
      })),
      leftovers: [],
      ...(spares.length === 0 && { inPlace: true }),
    },
  }),
});

/** In an update, the steps of the rollout get the inputs of the nodes too. */
const SITUATIONS = Object.entries<Found>({
  "first deployment": { nodes: () => NO_NODES },
  "update with a spare node": findRunning("spare1"),
  "update in place": findRunning(),
});

/** `appEnv` is a secret only if the user sets it with `--secret`. */
const STACK_KEYS: Key[] = [...SECRET_KEYS, "appEnv"];
const ENGINE_KEYS = STACK_KEYS.filter((key) => SETTINGS[key].owner !== "swarm");
const SWARM_KEYS = STACK_KEYS.filter((key) => !["alertUrl", "sitePassword"].includes(key));

const markSettings = (keys: Key[]): object =>
  Object.fromEntries(keys.map((key) => [key, markSetting(key)]));

interface Kind {
  config: LabConfig;
  /** The settings that get a marker. */
  keys: Key[];
  /** The markers in its files and in the settings of its routed services. */
  others?: string[];
}

const KINDS: Record<string, Kind> = {
  lab: { config: LAB, keys: ENGINE_KEYS.filter((key) => !SETTINGS[key].owner) },
  "lab with HTTPS": { config: LAB, keys: ENGINE_KEYS },
  Dockerfile: { config: { ...LAB, app: join(FOLDER, "plain") }, keys: ENGINE_KEYS },
  "Dockerfile on the base image": {
    config: { ...LAB, app: join(FOLDER, "based") },
    keys: ENGINE_KEYS,
  },
  "compose file": {
    config: {
      ...LAB,
      app: join(FOLDER, "shop/compose.yaml"),
      appService: "web",
      routes: { api: "/api" },
      appEnv: JSON.stringify({
        WEB: markerOf("appEnv"),
        api: { API: markerOf("routedAppEnv") },
      }) as never,
      appSecrets: JSON.stringify({
        web: markerOf("appSecrets"),
        api: { key: markerOf("routedAppSecrets") },
      }) as never,
    },
    keys: ENGINE_KEYS.filter((key) => SETTINGS[key].type !== "object"),
    others: [...COMPOSE_MARKERS, "appEnv", "appSecrets", "routedAppEnv", "routedAppSecrets"],
  },
  Swarm: { config: SWARM_LAB, keys: SWARM_KEYS },
};

/** Runs index.ts as the CLI does if these keys are encrypted in the stack file. */
const withEncrypted = (keys: Key[]) => () => {
  const secretKeys = keys.map((key) => `${pulumi.getProject()}:${key}`);
  pulumi.runtime.setAllConfig(pulumi.runtime.allConfig(), secretKeys);
  return declareSite();
};

const withoutSecrets = (_key: string, value: unknown) =>
  pulumi.runtime.isRpcSecret(value) ? "[secret]" : value;

/** Expects that each marker reaches a resource, and only as a secret. */
async function expectOnlySecrets(names: string[], ...run: Parameters<typeof runProgram>) {
  const { registered, outputs } = await runProgram(...run);
  const leaks = [...registered, { name: "outputs", inputs: outputs }].flatMap(({ name, inputs }) =>
    Object.entries(inputs).flatMap(([input, value]) => {
      const visible = JSON.stringify(value, withoutSecrets);
      // bcrypt hashes begin with `$2`.
      const hashes = visible.includes('"$2') ? ["a password hash"] : [];
      return [...findMarkers(visible, names), ...hashes].map((text) => `${name}.${input}: ${text}`);
    }),
  );
  expect(leaks).toEqual([]);
  // The balancer gets only the hashes of these passwords.
  const passed = names.filter((name) => !["sitePassword", "statsPassword"].includes(name));
  expect(findMarkers(JSON.stringify(registered), passed)).toEqual(passed);
}

describe.each(Object.entries(KINDS))("%s", (_kind, { config, keys, others = [] }) => {
  test.each(SITUATIONS)("%s", async (_situation, found) => {
    const marked = { ...config, ...markSettings(keys) };
    await expectOnlySecrets([...keys, ...others], marked, found, withEncrypted(STACK_KEYS));
  });
});

const COMPONENT_KEYS = SECRET_KEYS.filter(
  (key) => !NOT_FOR_COMPONENTS.some((other) => other === key),
);

/** The forms in which a program can pass a value that the component knows to be secret. */
const FORMS: Record<string, (text: string) => pulumi.Input<string>> = {
  secrets: (text) => pulumi.secret(text),
  "plain strings": (text) => text,
  "other outputs": (text) => pulumi.output(text),
  promises: (text) => Promise.resolve(text),
};

describe.each(Object.entries(FORMS))("a component that gets %s", (_form, wrap) => {
  const buildSettings = (): SiteSettings =>
    Object.fromEntries(COMPONENT_KEYS.map((key) => [key, wrap(markSetting(key) as string)]));

  test.each(SITUATIONS)("LoadBalancedSite, %s", async (_situation, found) => {
    const declare = () =>
      new LoadBalancedSite("shop", {
        image: "shop:1",
        environment: { PASSWORD: pulumi.secret(markerOf("environment")) },
        secrets: { password: wrap(markerOf("secrets")) },
        settings: buildSettings(),
      });
    const names = [...COMPONENT_KEYS, "environment", "secrets"];
    await expectOnlySecrets(names, LAB, found, () => awaitUrl(declare()));
  });

  test.each(SITUATIONS)("Lab, %s", async (_situation, found) => {
    const declare = () => new Lab("course", { settings: buildSettings() });
    await expectOnlySecrets(COMPONENT_KEYS, LAB, found, () => awaitUrl(declare()));
  });
});

test.each<[Key, unknown]>([
  ["appEnv", { "not a name": markerOf("appEnv") }],
  ["appSecrets", { "not a name": markerOf("appSecrets") }],
  ["alertUrl", markerOf("alertUrl")],
  ["healthPath", markerOf("healthPath")],
])("the message for an invalid %s does not show the encrypted value", async (key, value) => {
  const program = () => withEncrypted([key])().catch(({ message }: Error) => ({ message }));
  const { outputs } = await runProgram({ ...LAB, [key]: value }, undefined, program);
  expect(outputs).toEqual({ message: expect.stringContaining(`${key}: got `) as string });
  expect(findMarkers(JSON.stringify(outputs), [key])).toEqual([]);
});

test("the search finds a marker in base64 at any position", () => {
  for (const before of ["", "a", "ab"]) {
    const encoded = Buffer.from(`${before}${markerOf("one")} and more`).toString("base64");
    expect(findMarkers(encoded, ["one", "two"])).toEqual(["one"]);
  }
});
