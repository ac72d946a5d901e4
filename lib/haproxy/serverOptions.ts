/** What the options of a `server` line say about its connections. The last value of an option wins. */
import type { ServerLine } from "./serverLines";

type Options = Pick<ServerLine, "options">;

/** Whether an option is set, and not reset by its opposite. */
export const isOn = ({ options }: Options, option: string, opposite = `no-${option}`): boolean =>
  options.lastIndexOf(option) > options.lastIndexOf(opposite);

/** The argument of an option; undefined if the option is not set. */
export const valueOf = ({ options }: Options, option: string): string | undefined =>
  options.includes(option) ? options[options.lastIndexOf(option) + 1] : undefined;

/** The option, such as `send-proxy-v2`, with which requests start with the PROXY protocol. */
export const findProxyOption = (server: Options): string | undefined =>
  server.options.find((option) => option.startsWith("send-proxy") && isOn(server, option));

/**
 * Whether the health check goes to another port or address than the traffic, or has a protocol that the traffic lacks.
 * HAProxy would speak the traffic's `proto` with that other port too.
 */
export function hasOwnCheckConnection(server: Options): boolean {
  const checkProtocol = valueOf(server, "check-proto");
  return (
    valueOf(server, "port") !== undefined ||
    valueOf(server, "addr") !== undefined ||
    (isOn(server, "check-ssl") && !isOn(server, "ssl")) ||
    (isOn(server, "check-send-proxy") && !findProxyOption(server)) ||
    (checkProtocol !== undefined && checkProtocol !== valueOf(server, "proto"))
  );
}
