/** The digests by which the program recognizes the image of a service. */
import { readDigests } from "../../../../hosting/compose/outdated";
import { FakeEngine } from "../../../support/mocks/fakeEngine";

const { env } = process;
afterEach(() => (process.env = env));

test.each([
  ["Docker 29 also lists the manifests", "1.52", ["index", "amd64", "arm64"]],
  ["an older engine has only the id", "1.41", ["index"]],
])("%s", async (_what, api, expected) => {
  const Manifests = [{ ID: "amd64" }, { ID: "arm64" }];
  const engine = await FakeEngine.start(api, {
    "/v1.48/images/postgres/json?manifests=true": [200, { Id: "index", Manifests }],
    "/images/postgres/json?manifests=true": [200, { Id: "index" }],
    "/images/missing/json?manifests=true": [404],
  });
  process.env = { ...env, DOCKER_HOST: engine.address };
  try {
    expect(await readDigests(["postgres", "missing"])).toEqual({ postgres: expected, missing: [] });
  } finally {
    engine.stop();
  }
});
