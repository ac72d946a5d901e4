import { splitCustomSections } from "../../../../lib/haproxy/customSections";
import { readTemplate } from "../../../../lib/haproxy/template";
import { TEMPLATE } from "../../../../lib/haproxy/templateLines";
import { planTopology } from "../../../../lib/plan/planTopology";
import type { StackState } from "../../../../lib/state/stackState";
import { findPendingEdit } from "../../../../rollout/checks/pendingEdit";
import { LAB } from "../../../support/data/labConfig";

jest.mock("../../../../lib/haproxy/template", () => ({
  readTemplate: jest.fn(),
  isEdited: (template: string) => template === "edited",
}));

const topology = planTopology(LAB);
const { proxy } = topology.balancer;

function find(template: string, recorded: object) {
  jest.mocked(readTemplate).mockReturnValue(template);
  const state = { proxy, template: "own", resources: [], ...recorded };
  return findPendingEdit(topology, state as unknown as StackState);
}

test.each<[string, string, object, string[] | undefined]>([
  ["an edit", "edited", {}, [TEMPLATE]],
  ["its revert", "own", { template: "edited", isTemplateEdited: true }, [TEMPLATE]],
  ["a deployed edit", "edited", { template: "edited", isTemplateEdited: true }, undefined],
  ["an upgrade", "own", { template: "older" }, undefined],
  ["a first deployment", "edited", { proxy: undefined }, undefined],
  [
    "removed rules",
    "own",
    { proxy: { ...proxy, ownLines: splitCustomSections("backend\n retries 2") } },
    ["haproxyLines"],
  ],
])("the pending files of %s", (_case, template, recorded, files) => {
  expect(find(template, recorded)?.files).toEqual(files);
});

test.each([
  [{ mounts: [{ type: "volume", target: "/var/lib/closed" }], volumes: null }, true],
  [{ mounts: [{ type: "bind", target: "/a", readOnly: true }] }, true],
  [{ mounts: [{ type: "bind", target: "/a" }] }, false],
  [{ volumes: [{ volumeName: "a", containerPath: "/a" }] }, false],
])("with the balancer's %j, a bad edit can be refused: %s", (mounts, expected) => {
  const resources = [{ outputs: { name: "x-ha", ...mounts } }];
  expect(find("edited", { resources })?.canBeRefused).toBe(expected);
});
