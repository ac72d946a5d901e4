/** Serf logs a handler's output only at the level `debug`. The monitor first replays the agent's recent lines of all levels. */
export const READ_AGENT_LOG = "timeout 3 serf monitor -log-level=debug";

const ENTRY_START = /^\d{4}\/\d\d\/\d\d [\d:]{8} /m;
const HANDLER_OUTPUT = /^\[DEBUG\] agent: Event '.+?' script output: /;
const HANDLER_ERROR = "[ERR] agent: Error invoking script";

/**
 * Extracts the output of the handler's last run, and Serf's error if that run failed. Earlier runs would mislead: a
 * correct handler may complain while there is no node yet.
 */
export function extractHandlerOutput(agentLog: string): string {
  const entries = agentLog.split(ENTRY_START);
  const last = entries.findLastIndex((entry) => HANDLER_OUTPUT.test(entry));
  if (last === -1) return "";
  const error = entries.slice(last).find((entry) => entry.startsWith(HANDLER_ERROR)) ?? "";
  return `${entries[last].replace(HANDLER_OUTPUT, "").trim()}\n${error}`.trim();
}
