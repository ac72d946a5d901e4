/** The data in the `VOLUME` of an image that `LoadBalancedSite` runs. */
import { listProjectVolumes } from "../../../../hosting/compose/anonymousVolumes";
import { imageProjectOf } from "../../../../hosting/compose/volumeRecord";
import { findFreePorts } from "../../../../lib/checks/freePorts";
import { engine } from "../../../support/lab/checkout";
import { Ledger } from "../../../support/ledger/ledger";
import { SmallProgram } from "../../../support/projects/smallProgram";

const NAME = "e2e-site-volume";
let ledger: Ledger;
let program: SmallProgram;

beforeAll(async () => {
  const { httpPort } = await findFreePorts(NAME);
  ledger = new Ledger(NAME, httpPort);
  ledger.writeDockerfile();
  program = await SmallProgram.create({
    "index.ts": `
      const { LoadBalancedSite } = require(${JSON.stringify(require.resolve("../../../../program.cjs"))});
      new LoadBalancedSite("${NAME}", {
        image: "${NAME}",
        port: 8000,
        httpPort: ${httpPort},
        replicas: Number(process.env.REPLICAS) || undefined,
        settings: { compareSeconds: 2 },
      });`,
  });
});

afterAll(async () => {
  await program.run("destroy --yes --skip-preview");
  for (const name of await listProjectVolumes(imageProjectOf(`${NAME}-`))) {
    await engine.getVolume(name).remove();
  }
  await engine.getImage(NAME).remove();
  program.remove();
  ledger.remove();
});

test("one replica keeps every row through a release and `destroy`; the default number is refused", async () => {
  const oneReplica = { REPLICAS: "1" };
  await ledger.run(`docker build --tag ${NAME} .`);
  const refusal = await program.up();
  expect(await program.up(oneReplica)).not.toContain("error:");

  ledger.setVersion("2");
  await ledger.run(`docker build --tag ${NAME} .`);
  await ledger.whileWriting(() => program.up(oneReplica));
  expect((await ledger.read()).version).toBe("2");
  await ledger.expectAllRows();

  expect(await program.run("destroy --yes --skip-preview")).toContain(
    "kept the data in the volumes",
  );
  await program.up(oneReplica);
  await ledger.expectAllRows();
  expect(refusal).toContain(`${NAME}: replicas: expected 1, because the image has VOLUME /data`);
});
