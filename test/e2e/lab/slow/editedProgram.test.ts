/** Edits that a Pulumi user makes beyond those of the manual. */
import type { LabCheckout } from "../../../support/lab/checkout";
import {
  createEditedLab,
  deployEdit,
  previewEdit,
  readIds,
  removeEditedLab,
} from "../../../support/lab/editedLab";
import { eventually, inContainer, names, portOf } from "../../../support/lab/observe";
import { commitAll } from "../../../support/lab/review";

const STACK = "e2e-more-edits";
const WEBAPP = "components/webapp.ts";
const MARKED_PLACE = "  return site.outputs;";

let lab: LabCheckout;

async function createLab(nodeCount: number): Promise<void> {
  lab = await createEditedLab(STACK, nodeCount);
  lab.edit(
    "index.ts",
    "import type * as pulumi",
    'import * as docker from "@pulumi/docker";\nimport * as pulumi',
  );
}

const addArguments = (text: string) => lab.edit(WEBAPP, "    ...member,", `$& ${text},`);
const inspectSpare = () => eventually(() => lab.container("spare1").inspect());

const declareContainer = (name: string, network: string, options = "{}") =>
  `new docker.Container("${name}", { name: "${STACK}-${name}", image: "debian:trixie-slim",
    command: ["sleep", "infinity"], networksAdvanced: [{ name: ${network}.name }] }, ${options});`;

describe("with five nodes", () => {
  beforeAll(() => createLab(5));
  afterAll(() => removeEditedLab(lab));

  test("a volume reaches the nodes of all groups, and the spare nodes", async () => {
    lab.edit(
      WEBAPP,
      "    const argsOf",
      `data = new docker.Volume("data", { labels: identity.labels }, { parent: this });\n$&`,
    );
    lab.edit(WEBAPP, "export interface", "let data: docker.Volume;\n$&");
    addArguments('volumes: [{ volumeName: data.name, containerPath: "/data" }]');
    const { headline, observed } = await deployEdit(lab, inspectSpare);
    expect(headline).toBe(
      "Replaces s1, s2, s3, s4 and s5 in a rolling update. That causes no interruption. Your resources: 1 to create.",
    );
    expect(observed!.Mounts).toMatchObject([{ Destination: "/data" }]);
    await inContainer(lab, "s1", "touch", "/data/file");
    for (const name of names(5))
      expect(await inContainer(lab, name, "ls", "/data")).toContain("file");
  });
});

describe("with one node, which keeps each edit", () => {
  beforeAll(() => createLab(1));
  afterAll(() => removeEditedLab(lab));

  test("the preview says that spare nodes get no resource transform", async () => {
    lab.edit(
      "index.ts",
      "  const state = await",
      `pulumi.runtime.registerResourceTransform(({ name, props, opts }) =>
      name === "s1" ? { props: { ...props, domainname: "example.test" }, opts } : undefined);\n$&`,
    );
    const { summary, observed } = await deployEdit(lab, inspectSpare);
    expect(summary).toEqual([
      "Replaces s1 in a rolling update. No interruption.",
      "Changed: index.ts.",
      "The new version is checked on spare1 first, without any resource transforms.",
    ]);
    expect(observed!.Config.Domainname).toBe("");
    expect((await lab.container("s1").inspect()).Config.Domainname).toBe("example.test");
  });

  test("a spare node leaves a host port to the node, with a warning", async () => {
    const port = portOf(lab, "nodePorts") + 1;
    addArguments(
      `ports: [...member.ports, { internal: 9229, external: ${port}, ip: "127.0.0.1" }]`,
    );
    const { review, warnings } = await deployEdit(lab);
    for (const text of [review, warnings.join()])
      expect(text).toContain("spare nodes cannot get ports");
    const { Ports } = (await lab.container("s1").inspect()).NetworkSettings;
    expect(Ports["9229/tcp"]).toMatchObject([{ HostPort: String(port) }]);
  });

  test("a preview refuses a hosting setting for a container in declareLab, and keeps it at the marked place", async () => {
    lab.edit("index.ts", MARKED_PLACE, `${declareContainer("db", "site.network")}\n$&`);
    const undo = lab.edit(
      "index.ts",
      "  const balancer =",
      `${declareContainer("redis", "network")}\n$&`,
    );
    await lab.up();
    commitAll(lab.folder);
    expect(await previewEdit(lab)).toMatchObject({ summary: [], containers: [] });

    await lab.configure("hstsDays", 1);
    await expect(previewEdit(lab)).rejects.toThrow("does not declare redis");

    undo();
    lab.edit("index.ts", MARKED_PLACE, `${declareContainer("redis", "site.network")}\n$&`);
    const moved = await deployEdit(lab);
    expect(moved.containers).toEqual([]);

    lab.edit("index.ts", '"infinity"', '"9000"');
    const replaced = await deployEdit(lab);
    expect(replaced).toMatchObject({
      summary: [],
      containers: ["db"],
      headline: "Your resources: 1 to replace.",
    });
    expect(replaced.review).toContain("To replace: db (Container).");
  });

  test("beside another network and a protected container, status is right and clean changes nothing", async () => {
    const labels = `[{ label: "dynamic-scaling-lab.stack", value: "${STACK}" }]`;
    lab.edit(
      "index.ts",
      "/** Pulumi calls",
      `const mine = new docker.Network("mine", { labels: ${labels} });\n$&`,
    );
    lab.edit(
      "index.ts",
      MARKED_PLACE,
      `${declareContainer("kept", "mine", "{ protect: true }")}\n$&`,
    );
    expect(await deployEdit(lab)).toMatchObject({
      summary: [],
      headline: "Your resources: 2 to create.",
    });
    const { output } = await lab.run("status");
    expect(output).toContain(await lab.output<string>("balancerAddress"));
    expect(output).toContain("No problems. 1 of 1 node serves.");

    const ids = await readIds(STACK);
    const clean = await lab.run("clean", "--yes");
    expect(clean.output).toMatch(/kept \(docker.* nothing was changed/s);
    expect(await readIds(STACK)).toEqual(ids);
    await lab.succeed(.../npx pulumi (destroy .*)/.exec(clean.output)![1].split(" "), "--yes");
    expect(await readIds(STACK)).toEqual({ kept: ids.kept });
  });
});
