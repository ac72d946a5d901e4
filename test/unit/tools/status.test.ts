import status from "../../../tools/status";
import { readModel } from "../../../tools/site/observe";
import type { LabNode } from "../../../tools/site/siteModel";

jest.mock("../../../tools/site/observe", () => ({ readModel: jest.fn() }));
jest.mock("../../../tools/stack/stack", () => ({ chooseStack: () => "dev" }));

test.each([
  ["none", true],
  ["alive", false],
])(
  "with a spare node and a node whose gossip is %s, status reports a missing agent: %s",
  async (gossip, isReported) => {
    const nodes = [gossip, "none"].map((gossip, i): LabNode => {
      return {
        name: `s${i}`,
        state: "serving",
        version: "",
        address: "",
        details: { gossip },
      };
    });
    jest.mocked(readModel).mockResolvedValue({ stack: "dev", balancers: [], nodes, problems: [] });
    const print = jest.spyOn(console, "log").mockImplementation();
    await status.run({ details: false, watch: false, json: false }, []);
    expect(String(print.mock.lastCall).includes("no gossip agent")).toBe(isReported);
  },
);
