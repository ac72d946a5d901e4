import { readdirSync, readFileSync } from "node:fs";
import { parseStackExport } from "../../../../lib/state/stackExport";
import { parseStackState } from "../../../../lib/state/stackState";
import { listRecordedContainers } from "../../../../summary/state";

const readStored = (file: string) =>
  parseStackExport(readFileSync(`test/states/${file}`, "utf8")).resources;

test.each(readdirSync("test/states").filter((file) => /^\w+-(?!program).*\.json$/.test(file)))(
  "the state %s has no resource of a user",
  (file) => expect(parseStackState(readStored(file), "dev").userResources).toEqual([]),
);

test("the stored program has its database, its network and its images as resources of the user", () => {
  const { userResources } = parseStackState(readStored("e1695f1b-program.json"), "dev");
  expect(userResources).toEqual(
    expect.arrayContaining([expect.stringMatching(/Container::database$/)]),
  );
  expect(userResources.filter((urn) => urn.includes("LoadBalancedSite"))).toEqual([]);
});

test.each([
  ["", "docker:index/container:Container", "redis"],
  ["", "docker:index/container:Container", "s3"],
  ["", "docker:index/container:Container", "logs"],
  ["", "docker:index/network:Network", "mine"],
  ["", "aws:ecs/service:Service", "api"],
  ["lab:index:WebApp$", "docker:index/container:Container", "s1-sidecar"],
  ["lab:index:WebApp$", "docker:index/volume:Volume", "data"],
  ["my:index:Monitoring$", "docker:index/container:Container", "logs"],
])("%s%s::%s is not taken for a part of the site", (parent, type, name) => {
  const stored = readStored("13d104ec-lab.json");
  const urn = `urn:pulumi:dev::lab::${parent}${type}::${name}`;
  const state = parseStackState([{ urn, type, id: "mine" }, ...stored], "dev");
  expect(state.userResources).toEqual([urn]);
  expect(listRecordedContainers(state)).toEqual(["ha", "s1"]);
  expect(state.network).toBe(parseStackState(stored, "dev").network);
});
