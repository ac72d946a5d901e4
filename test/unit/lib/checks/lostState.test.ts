import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { refuseLostState } from "../../../../lib/checks/lostState";
import { LAB_LABEL, STACK_LABEL } from "../../../../lib/engine/labels";
import { commandsIn } from "../../../support/manual/commandsIn";

const mockLabels = { [LAB_LABEL]: "mine", [STACK_LABEL]: "dev" };
jest.mock("../../../../lib/engine/connect", () => ({
  connectDocker: () => ({
    getContainer: () => ({
      inspect: async () => ({ Config: { Labels: mockLabels }, State: { Running: true } }),
    }),
    getService: () => ({ inspect: async () => undefined }),
  }),
}));

let home: string;
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), "lost-state-"));
  jest.replaceProperty(process, "env", { ...process.env, XDG_STATE_HOME: home });
  writeFileSync(join(home, "Pulumi.yaml"), "name: shop");
});
afterEach(() => {
  jest.restoreAllMocks();
  rmSync(home, { recursive: true });
});

function storeState(name: string, text: string): string {
  const folder = join(home, "dynamic-scaling-lab", name);
  mkdirSync(join(folder, ".pulumi/stacks/shop"), { recursive: true });
  writeFileSync(join(folder, ".pulumi/stacks/shop/dev.json"), text);
  return folder;
}

const formatState = (labId: string) =>
  JSON.stringify({ checkpoint: { latest: { resources: [{ outputs: { labId } }] } } });

const readRefusal = () =>
  refuseLostState({ namePrefix: "shop-", stack: "dev" }, home).catch(
    ({ message }: Error) => message,
  );

test("the refusal names only the folder whose state has this site, and no command that removes it", async () => {
  storeState("shop-other", formatState("other"));
  storeState("shop-damaged", "{");
  expect(await readRefusal()).toContain("It can be in a backup");
  const folder = storeState("shop-mine", formatState("mine"));
  const refusal = await readRefusal();
  expect(refusal).toContain(`probably still in:\n  ${folder}\nRead "Pulumi's state is lost"`);
  expect(refusal).not.toContain("docker ");
});

describe.each([
  ["troubleshooting", "Deploy again without the state"],
  ["swarm", "Without the state"],
])("the removal commands in %s.md", (page, heading) => {
  const commands = commandsIn(`docs/${page}.md`, heading);
  const removals = commands.filter((command) => / (rm|stop)\b/.test(command));
  const lists = removals.map((command) => command.split("|")[0]);

  test.each([
    ["only the site's id", "echo mine", "mine"],
    ["nothing if the balancer is not found", "return 1", "none"],
  ])("select %s", (_, inspect, id) => {
    const docker = `docker() { case "$*" in *inspect*${LAB_LABEL}*) ${inspect};; *) echo "$*";; esac; }`;
    const script = [docker, commands.find((command) => command.startsWith("site=")), ...lists];
    const { stdout } = spawnSync("sh", ["-c", script.join("\n")], { encoding: "utf8" });
    expect(lists.length).toBeGreaterThan(1);
    expect(stdout.match(/--filter .*/g)).toEqual(
      lists.map(() => `--filter label=${LAB_LABEL}=${id}`),
    );
  });
});
