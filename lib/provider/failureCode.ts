/**
 * Tells the commands why a resource has failed. Pulumi passes on only the text of an error, so the provider sends the
 * code in a debug message of the same resource. Users do not see it, but the events of `pulumi up --json` include it.
 */
import type { EngineEvent } from "@pulumi/pulumi/automation";

export type FailureCode =
  /** A rollout has failed or was interrupted. The message says which version serves where. */
  | "rollout-stopped"
  /** Like `rollout-stopped`, and the new version is to blame: nodes have failed with it, and the previous one serves. */
  | "version-failed";

export class CodedError extends Error {
  constructor(
    readonly code: FailureCode,
    message: string,
    options?: ErrorOptions,
  ) {
    super(message, options);
  }
}

export const formatFailureCode = (code: FailureCode): string => `failureCode=${code}`;

/** @returns undefined for every event that carries no code */
export function parseFailureCode({ diagnosticEvent }: EngineEvent): FailureCode | undefined {
  if ((diagnosticEvent?.severity as string) !== "debug") return undefined;
  return /failureCode=([a-z-]+)/.exec(diagnosticEvent!.message)?.[1] as FailureCode | undefined;
}
