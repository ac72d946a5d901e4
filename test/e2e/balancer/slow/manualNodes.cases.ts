import { readLogs } from "../../../../lib/engine/logs";
import { MANUAL_NODE_LABEL, LAB_LABEL, ROLE_LABEL } from "../../../../lib/engine/labels";
import {
  engine,
  listImagesNamed,
  type LabCheckout,
  type Outcome,
} from "../../../support/lab/checkout";
import {
  ensureNodeCount,
  expectAgreement,
  startManualTestNode,
} from "../../../support/lab/cluster";
import {
  eventually,
  identity,
  inContainer,
  listRespondingNodes,
  runningServers,
} from "../../../support/lab/observe";

/** Declares the tests of manually added nodes. The last one removes the lab. */
export function testManualNodes(getLab: () => LabCheckout): void {
  let lab: LabCheckout;
  beforeAll(async () => {
    lab = getLab();
    await ensureNodeCount(lab, 2);
  });

  async function expectServing(...nodes: string[]): Promise<void> {
    expect(await expectAgreement(lab)).toEqual(nodes);
    expect(await listRespondingNodes(lab, nodes.length)).toEqual(nodes.sort());
  }

  /** Creates a container from the image of the nodes, but does not start it. */
  async function createContainer(name: string, labels: Record<string, string>): Promise<void> {
    const { Image, Config, HostConfig } = await lab.container("s1").inspect();
    await engine.createContainer({
      name: `${lab.config.namePrefix}${name}`,
      Image,
      Labels: { [LAB_LABEL]: Config.Labels[LAB_LABEL], ...labels },
      HostConfig: { NetworkMode: HostConfig.NetworkMode },
    });
  }

  describe("after `node add s9`", () => {
    let added: Outcome;
    beforeAll(async () => {
      added = await lab.run("node", "add", "s9");
    });

    test("when `node add` returns, the new node serves and has the same privileges as a declared node", async () => {
      expect(added).toMatchObject({ code: 0 });
      expect(await listRespondingNodes(lab, 3)).toEqual(["s1", "s2", "s9"]);
      await expectServing("s1", "s2", "s9");

      const readPrivileges = async (name: string) => {
        const { HostConfig } = await lab.container(name).inspect();
        const { CapAdd, CapDrop, LogConfig, Memory, MemorySwap, RestartPolicy, SecurityOpt } =
          HostConfig as Record<string, unknown>;
        const key = await inContainer(lab, name, "stat", "-c", "%a %U %s", "/etc/serf/key");
        return { CapAdd, CapDrop, LogConfig, Memory, MemorySwap, RestartPolicy, SecurityOpt, key };
      };
      expect(await readPrivileges("s9")).toEqual(await readPrivileges("s1"));
    });

    test("up and repair keep manually added nodes, even if they recreate the balancer", async () => {
      const before = await identity(lab, "s9");
      // A node may have the same name as a backend in haproxy.cfg.
      expect(await lab.run("node", "add", "nodes")).toMatchObject({ code: 0 });
      await lab.scale(3);
      await lab.container("ha").remove({ force: true });
      // An interrupted update can leave such a container: it exists, but it is not in the state.
      await createContainer("s5", { [ROLE_LABEL]: "backend" });
      expect(await lab.run("repair")).toMatchObject({ code: 0 });
      await lab.up();
      expect(await lab.leftovers()).not.toContain(`/${lab.stack}-s5`);
      expect(await identity(lab, "s9")).toEqual(before);
      await expectServing("nodes", "s1", "s2", "s3", "s9");
      await lab.container("nodes").remove({ force: true });
    });

    test("a container from a plain docker run is a node, until it stops", async () => {
      const others = await expectAgreement(lab);
      // The names that Docker generates have this form.
      const node = await startManualTestNode(lab, "Happy_Curie");
      try {
        await expectServing("happy-curie", ...others);
        expect((await lab.run("node", "list")).output).toMatch(
          new RegExp(`^happy-curie .* running +${lab.stack}-Happy_Curie$`, "m"),
        );
        expect(await lab.succeed("preview", "--stack", lab.stack)).toMatch(/ unchanged/);
        await node.stop();
        await expectServing(...others);
        await node.start();
        await expectServing("happy-curie", ...others);
      } finally {
        await node.remove({ force: true });
      }
    });

    test("a container without the site's gossip key gets no requests, and its log names the fix", async () => {
      const stranger = await startManualTestNode(lab, "s7", "base");
      try {
        await eventually(async () =>
          expect(await readLogs(stranger)).toContain("npx scaling-lab node add s7"),
        );
        expect(Object.keys(await runningServers(lab))).not.toContain("s7");
      } finally {
        await stranger.remove({ force: true });
      }
    });

    test("an update that needs the name of a manually added node is refused", async () => {
      await lab.configure("nodeCount", 9);
      const { code, output } = await lab.pulumi("preview", "--stack", lab.stack);
      await lab.configure("nodeCount", 3);
      expect(code).not.toBe(0);
      expect(output).toContain("nodeCount: got 9, expected");
      expect(output).toContain(`npx scaling-lab node remove s9 --stack ${lab.stack}`);
    });

    test("a manually added node leaves when it stops, rejoins when it starts, and can be removed", async () => {
      const declared = (await expectAgreement(lab)).filter((name) => name !== "s9");
      await lab.container("s9").stop({ t: 10 });
      await expectServing(...declared);
      await lab.container("s9").start();
      await expectServing(...declared, "s9");
      expect(await lab.run("node", "remove", "s9")).toMatchObject({ code: 0 });
      await expectServing(...declared);
    });
  });

  test("clean removes the lab and all manually added nodes, even if they never started", async () => {
    expect(await lab.run("node", "add", "s9")).toMatchObject({ code: 0 });
    await createContainer("s10", { [ROLE_LABEL]: "backend", [MANUAL_NODE_LABEL]: "s10" });
    const images = `${lab.config.namePrefix}lab-*`;
    expect(await listImagesNamed(engine, images)).not.toEqual([]);
    expect(await lab.run("clean", "--yes")).toMatchObject({ code: 0 });
    expect(await lab.leftovers()).toEqual([]);
    expect(await listImagesNamed(engine, images)).toEqual([]);
  });
}
