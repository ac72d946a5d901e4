/** How the balancer orders certificates. A small script replaces dehydrated. */
import { chmodSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { Certificates, buildCertificateLists } from "../../../../images/ha/src/certificates";
import { paths } from "../../../../images/ha/src/paths";
import { writePushed } from "../../../../images/ha/src/pushed";
import { buildDeclaration } from "../../../../lib/plan/declaration";
import { planTopology } from "../../../../lib/plan/planTopology";
import { createTestCertificate } from "../../../support/data/certificate";
import { LAB } from "../../../support/data/labConfig";

jest.mock("../../../../images/ha/src/paths", () => ({
  paths: {
    ...jest.requireActual<{ paths: typeof paths }>("../../../../images/ha/src/paths").paths,
  },
}));
// Jest gives tests a copy of process.env, and execFile searches in the original PATH.
jest.mock("node:child_process", () => {
  const real = jest.requireActual<typeof import("node:child_process")>("node:child_process");
  const execFile = (file: string, args: string[], options: object) =>
    promisify(real.execFile)(join(folder, file), args, options);
  return { ...real, execFile: Object.assign(() => undefined, { [promisify.custom]: execFile }) };
});

const folder = mkdtempSync(join(tmpdir(), "certificates-"));
const topology = planTopology({ ...LAB, domain: "bad.test,good.test" });
const settings = topology.balancer.proxy;
const applied: string[] = [];
const certificates = new Certificates(async (reason) => {
  applied.push(reason);
});
const read = (file: string) => readFileSync(join(folder, file), "utf8");

beforeAll(async () => {
  jest.spyOn(console, "error").mockImplementation();
  Object.assign(paths, { acme: folder, declaration: join(folder, "declaration") });
  const program = `#!/bin/sh
echo "$*" >>${folder}/orders
case $* in *bad.test*) echo 'ERROR: x ["error","detail"] "no address"'; exit 1;; esac
mkdir $TMPDIR/good.test
cp ${folder}/new $TMPDIR/good.test/fullchain.pem
: >$TMPDIR/good.test/privkey.pem
`;
  writeFileSync(join(folder, "dehydrated"), program);
  writeFileSync(join(folder, "new"), createTestCertificate());
  chmodSync(join(folder, "dehydrated"), 0o755);
  mkdirSync(join(folder, "accounts"));
  await writePushed(buildDeclaration(topology, []));
});
afterAll(() => rmSync(folder, { recursive: true }));

test("a name that fails does not stop the others", async () => {
  await certificates.order();
  expect(applied).toEqual(["the new certificate of good.test"]);
  expect(await certificates.listProblems(settings)).toEqual([
    expect.stringMatching(
      /^bad.test has no certificate yet: no address\. The balancer tries again/,
    ),
  ]);
  const files = await buildCertificateLists(settings);
  expect(files[paths.certified]).toBe("good.test\n");
});

test("a damaged certificate is ordered again and never reaches HAProxy", async () => {
  writeFileSync(join(folder, "good.test.pem"), read("good.test.pem").slice(9));
  expect((await buildCertificateLists(settings))[paths.certified]).toBe("");
  await certificates.order();
  expect((await buildCertificateLists(settings))[paths.certified]).toBe("good.test\n");
});

test("the certificate authority gets at most four orders per name and hour", async () => {
  for (let i = 0; i < 6; i++) await certificates.order();
  expect(read("orders").match(/bad.test/g)).toHaveLength(4);
});
