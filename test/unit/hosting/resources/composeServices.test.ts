import { composeServices } from "../../../../hosting/resources/composeServices";

type Arguments = Parameters<NonNullable<typeof composeServices.begin>>;

const buildInputs = ({ web = "shop:1", db = "db:16", volume = "data", ...others }) =>
  ({
    __project: "shop",
    __folder: "/shop",
    __web: "web",
    images: {},
    services: {
      web: { image: web },
      db: { image: db, volumes: [{ type: "volume", source: volume, target: "/data" }] },
    },
    ...others,
  }) as unknown as NonNullable<Arguments[2]>;

async function listMessages(change: object, preview = false) {
  const log = jest.fn<void, string[]>();
  const context = { log, preview } as unknown as Arguments[1];
  await composeServices.begin!(buildInputs(change), context, buildInputs({}));
  return log.mock.calls.map((call) => call.join(": "));
}

test.each([
  [{ volume: "other" }, "db no longer has the volume data at /data; the data is not deleted"],
  [{ db: "db:17" }, "another image of db opens the data in data, which no rollback undoes"],
])(
  "an update with %j warns about the data, and a preview leaves that to its summary",
  async (change, risk) => {
    expect(await listMessages(change)).toEqual([`warning: Data at risk: ${risk}.`]);
    expect(await listMessages(change, true)).toEqual([]);
  },
);

test.each([
  ["an ordinary release", { web: "shop:2" }],
  ["an unattended update of the database", { outdated: ["db"], __selected: ["db"] }],
])("%s causes no warning", async (_, change) => {
  expect(await listMessages(change)).toEqual([]);
});
