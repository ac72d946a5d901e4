import { formatLoadResult, underLoads, type LoadOptions, type LoadResult } from "./load";

/** Six GETs per second, from clients that outlast the 30 s for which a stop-first update holds a request. */
const FEW_VISITORS: LoadOptions = {
  expectedStatuses: { GET: 200, POST: 200 },
  postRate: 0,
  rate: 3,
  timeoutMs: 45_000,
};

/** Runs a command under the traffic of a small site, and prints the figures. */
export async function underFewVisitors(
  port: number,
  command: () => Promise<string>,
  options?: LoadOptions,
): Promise<{ load: LoadResult; lost: string[]; output: string }> {
  let output = "";
  const work = async () => {
    output = await command();
  };
  const [load] = await underLoads([port], work, { ...FEW_VISITORS, ...options });
  console.log(`${expect.getState().currentTestName}\n${formatLoadResult(load)}`);
  return { load, lost: load.lost, output };
}
