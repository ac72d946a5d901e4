/** The type check of the balancer's program reads this file, and `npm start` does not install dockerode's types. */
interface Attachment {
  IPAMConfig?: unknown;
  IPAddress: string;
}

/** A container's address on a network. A static address is known even while the container is stopped. */
export function addressOn({ IPAMConfig, IPAddress }: Attachment): string {
  return (IPAMConfig as { IPv4Address?: string } | null | undefined)?.IPv4Address || IPAddress;
}

/** Whether an address or host name is reachable only from the computer itself. */
export const isLoopback = (host: string) => /^(127\.|localhost$|\[?::1\]?$)/.test(host);
