import { explainDropped, listDropped } from "../../../../lib/site/droppedResources";
import { LAB, SWARM_LAB } from "../../../support/data/labConfig";

const urnOf = (typesAndName: string) => `urn:pulumi:dev::lab::${typesAndName}`;

test.each<[what: string, recorded: string, declared: string, isRemote: boolean, isKept: boolean]>([
  ["the same resource", "d:i:Volume::db", "d:i:Volume::db", false, true],
  ["another name", "d:i:Volume::db", "d:i:Volume::cache", false, false],
  ["another type", "d:i:Volume::db", "d:i:Container::db", false, false],
  ["another parent", "my:i:App$d:i:Volume::db", "d:i:Volume::db", false, false],
  ["only its parent", "my:i:App$d:i:Volume::db", "my:i:App::app", false, false],
  ["its parent, a remote component", "my:i:App$d:i:Volume::db", "my:i:App::app", true, true],
  ["another remote component of its type", "my:i:App::old", "my:i:App::app", true, false],
])("the program declares %s", (_what, recorded, declared, isRemote, isKept) => {
  const dropped = listDropped([urnOf(recorded)], [{ urn: urnOf(declared), isRemote }]);
  expect(dropped).toEqual(isKept ? [] : [urnOf(recorded)]);
});

const DROPPED = ["my:i:App$d:i:Volume::db", "d:i:Container::db"].map(urnOf);

test.each([
  [{ ...LAB, domain: "shop.test" }, 'domain: got "shop.test"'],
  [{ ...LAB, alertUrl: "https://example.com/hook" }, 'alertUrl: got "[24 characters]"'],
  [SWARM_LAB, 'orchestrator: got "swarm"'],
])("the error names the setting, the resources and both ways out (%#)", (config, start) => {
  const [cause, keep, remove] = explainDropped(config, DROPPED).split("\n");
  expect(cause).toContain(start);
  expect(keep).toMatch(/^To keep db, move .*YOUR RESOURCES GO HERE/);
  expect(remove).toContain(`npx pulumi destroy --target '${DROPPED[0]}' --target `);
});
