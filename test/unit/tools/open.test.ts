import type { ControlRequest } from "../../../lib/haproxy/protocol/control";
import { openSite } from "../../../tools/open";
import { useFakeClock } from "../../support/mocks/fakeClock";

useFakeClock();

/** HAProxy has read the closed site's map, and accepts no command until its reload ends. */
const mockHaproxy = { isClosed: true, respondsAt: 0 };
jest.mock("../../../lib/haproxy/client", () => ({
  callConfigurator: async (_: string, request: ControlRequest) => {
    const responds = Date.now() >= mockHaproxy.respondsAt;
    if (responds && request.do === "open") mockHaproxy.isClosed = false;
    return { done: true, cluster: { servers: responds ? [] : undefined } };
  },
}));

test.each([0, 3000])("the site opens if a reload takes another %i ms", async (ms) => {
  Object.assign(mockHaproxy, { isClosed: true, respondsAt: Date.now() + ms });
  await openSite("ha");
  expect(mockHaproxy.isClosed).toBe(false);
});

test("the command ends if HAProxy does not run", async () => {
  mockHaproxy.respondsAt = Infinity;
  await expect(openSite("ha")).resolves.toBeUndefined();
});
