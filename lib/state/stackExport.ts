/** The output of `pulumi stack export`. */
import type { RecordedResource } from "./stackState";

/** The key that marks a special value, such as a secret, in Pulumi's protocol and state. */
export const SIGNATURE_KEY = "4dabf18193072939515e22adb298388d";

export interface StoredResource extends RecordedResource {
  /** False for a component, which only groups other resources. */
  custom?: boolean;
  protect?: boolean;
  /** Whether the resource was replaced, and an interrupted update has not reached its deletion. */
  delete?: boolean;
  inputs?: object;
}

/** An operation that an update has begun, but not finished. */
interface PendingOperation {
  type: string;
  resource: StoredResource;
}

export interface StackExport {
  resources: StoredResource[];
  pending: PendingOperation[];
}

/** With `--show-secrets`, each secret is an object that has its value as JSON in `plaintext`. */
function revealSecret(_key: string, value: unknown): unknown {
  const { plaintext, [SIGNATURE_KEY]: signature } = (value ?? {}) as Record<string, string>;
  return signature && plaintext ? JSON.parse(plaintext, revealSecret) : value;
}

export function parseStackExport(text: string, { hasSecrets = false } = {}): StackExport {
  const { deployment } = JSON.parse(text, hasSecrets ? revealSecret : undefined) as {
    deployment?: { resources?: StoredResource[]; pending_operations?: PendingOperation[] };
  };
  return { resources: deployment?.resources ?? [], pending: deployment?.pending_operations ?? [] };
}

/** The salt of an exported state; undefined unless a passphrase encrypts it. */
export function parseSalt(text: string): string | undefined {
  const { deployment } = JSON.parse(text) as {
    deployment?: { secrets_providers?: { state?: { salt?: string } } };
  };
  return deployment?.secrets_providers?.state?.salt;
}
