/** What an update without a preview, as in `start`, says about the resources that a user has added to `declareLab`. */
import * as pulumi from "@pulumi/pulumi";
import { RUNNING, runProgram } from "../../support/mocks/program";
import type { LabConfig } from "../../../lib/settings/labConfig";
import type { StackState } from "../../../lib/state/stackState";
import { LAB, SWARM_LAB } from "../../support/data/labConfig";

const mockUrnOf = (name: string) =>
  `urn:pulumi:dev::lab::docker:index/container:Container::${name}`;
// The program still declares `db`, at the marked place.
jest.mock("../../../summary/userResources", () => ({
  ...jest.requireActual<object>("../../../summary/userResources"),
  listDeclaredUrns: () => Promise.resolve([mockUrnOf("db")]),
}));
afterEach(() => jest.restoreAllMocks());

const HOSTING = { ...LAB, alertUrl: "https://example.com/hook" };

async function listRisks(config: LabConfig, recorded: string[], hasSkippedLab = false) {
  const warn = jest.spyOn(pulumi.log, "warn").mockResolvedValue();
  const outputs: object = { __sources: { settings: {}, skipsLab: hasSkippedLab } };
  const state: Partial<StackState> = {
    userResources: recorded.map(mockUrnOf),
    resources: [{ urn: "summary", type: "lab:index:Summary", outputs }],
  };
  await runProgram(config, { ...RUNNING, state });
  return warn.mock.calls.map(([text]) => text).filter((text) => text.includes("declareLab"));
}

test.each([
  ["a hosting setting", HOSTING],
  ["a Swarm", SWARM_LAB],
])("the first update with %s names what Pulumi deletes", async (_, config) => {
  expect(await listRisks(config, ["cache", "db", "redis"])).toEqual([
    "Data at risk: these settings skip declareLab, so Pulumi deletes what you have added there, probably cache and redis.\n" +
      "To keep a resource, move it to the marked place in index.ts.",
  ]);
});

test.each([
  { when: "declareLab runs", config: LAB, recorded: ["redis"] },
  { when: "the user has added nothing", config: HOSTING, recorded: [] },
  { when: "the resource is still declared", config: HOSTING, recorded: ["db"] },
  {
    when: "the last update skipped declareLab too",
    config: HOSTING,
    recorded: ["redis"],
    hasSkippedLab: true,
  },
])("there is no warning if $when", async ({ config, recorded, hasSkippedLab }) => {
  expect(await listRisks(config, recorded, hasSkippedLab)).toEqual([]);
});
