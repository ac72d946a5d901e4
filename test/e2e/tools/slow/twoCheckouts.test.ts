import { listImagesNamed, LabCheckout, engine } from "../../../support/lab/checkout";

let first: LabCheckout;
let second: LabCheckout;
beforeAll(async () => {
  first = await LabCheckout.create("e2e-twins");
  second = await first.clone();
  await first.up();
});
afterAll(async () => {
  await second.remove();
  await first.remove();
});

/** Ids of the containers, the network and the images of a lab, by name. */
async function idsOf({ config: { namePrefix } }: LabCheckout): Promise<Record<string, string>> {
  const [containers, networks, images] = await Promise.all([
    engine.listContainers({ all: true }),
    engine.listNetworks(),
    listImagesNamed(engine, `${namePrefix}lab-*`),
  ]);
  const named = [
    ...containers.map(({ Id, Names }) => [Names[0].slice(1), Id]),
    ...networks.map(({ Id, Name }) => [Name, Id]),
    ...images.flatMap(({ Id, RepoTags }) => (RepoTags ?? []).map((tag) => [tag, Id])),
  ];
  const labObject = new RegExp(`^${namePrefix}(ha|s\\d+|heig|lab-\\w+:.*)$`);
  return Object.fromEntries(named.filter(([name]) => labObject.test(name)).sort()) as never;
}

test("two checkouts with the same stack name: each command leaves the other lab as it is", async () => {
  const before = await idsOf(first);
  expect(Object.keys(before)).toHaveLength(8);

  // The preview refuses the same names, subnet and ports, and shows which config keys to change.
  const { code, output } = await second.pulumi("preview", "--stack", second.stack);
  expect(code).not.toBe(0);
  expect(output).toContain("error: nothing was changed, because");
  expect(output).toContain(`${first.config.namePrefix}ha is running`);
  expect(output).toContain("choose another namePrefix, subnet and ports");
  expect(await second.run("repair")).toMatchObject({ code: 0 });
  expect(await second.run("clean", "--yes")).toMatchObject({ code: 1 });
  expect(await idsOf(first)).toEqual(before);

  await second.useSeparateNamesAndPorts();
  await second.up();
  const secondIds = await idsOf(second);
  expect(await second.run("status")).toMatchObject({ code: 0 });
  expect(await first.run("repair")).toMatchObject({ code: 0 });
  expect(await first.run("clean", "--yes")).toMatchObject({ code: 0 });
  expect([await idsOf(first), await idsOf(second)]).toEqual([{}, secondIds]);

  const cleaned = await second.run("clean", "--yes");
  expect(cleaned).toEqual({ code: 0, output: cleaned.output });
  expect(await idsOf(second)).toEqual({});
});
