/** Decides which forwarding headers an application gets, so that it sees the same visitor as under Docker Compose. */
import { isLoopback } from "../engine/address";
import type { LabConfig } from "../settings/labConfig";
import { listAddresses } from "../settings/publishAddress";

/** What a proxy did with the headers of visitors, before the balancer replaced it. */
export interface ReplacedProxy {
  /** Names of the headers whose values it never took from a visitor. */
  overwrites: string[];
  /** Whether it added its client's address to X-Forwarded-For. */
  appendsAddress: boolean;
  /** A regular expression for the characters that it did not accept in the name of a header. */
  invalidInNames?: string;
}

/** The values of parts/forwarding.hbs and parts/publicRequests.hbs. */
export interface Forwarding {
  /** Set if only `trustedProxies` can send X-Forwarded-For, so that its last entry is always true. */
  keepsTrustedAddress?: true;
  /** Set if only the host can connect, so that X-Forwarded-For comes from a proxy there. */
  keepsHostAddress?: true;
  replacedHeaders?: {
    /** A regular expression for the names of the headers to delete. */
    deleted: string;
    /** HAProxy's expression for the value of each header to set. */
    set: Record<string, string>;
    /** The end of each rule. */
    condition: string;
  };
}

const VALUES: Record<string, string> = {
  "x-forwarded-host": "%[req.fhdr(host)]",
  "x-forwarded-proto": "%[ssl_fc,iif(https,http)]",
  "x-real-ip": "%[src]",
};

export function planForwarding(
  { domain, publishAddress, trustedProxies }: LabConfig,
  replaced?: ReplacedProxy,
): Forwarding {
  const forwarding: Forwarding = {};
  const isLocal = listAddresses(publishAddress).every(isLoopback);
  if (trustedProxies) forwarding.keepsTrustedAddress = true;
  else if (isLocal && !domain && !replaced?.appendsAddress) forwarding.keepsHostAddress = true;
  if (!replaced) return forwarding;

  const { invalidInNames, overwrites } = replaced;
  const patterns = overwrites.map((name) => `^${name}$`);
  if (invalidInNames) patterns.push(invalidInNames);
  forwarding.replacedHeaders = {
    deleted: patterns.join("|"),
    set: Object.fromEntries(Object.entries(VALUES).filter(([name]) => overwrites.includes(name))),
    condition: trustedProxies ? " unless in-trustedProxies" : "",
  };
  return forwarding;
}
