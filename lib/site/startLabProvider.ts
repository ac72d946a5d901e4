import { setImmediate as nextTurn } from "node:timers/promises";
import * as pulumi from "@pulumi/pulumi";
import { reportedElsewhere } from "../engine/errors";
import { FORMAT_VERSION, START_PROVIDER } from "../state/format";
import type { StackState } from "../state/stackState";

/** Lets the provider `lab` start while the checks run. Otherwise, Pulumi would start it only for the first resource. */
export async function startLabProvider({ hasCurrentFormat }: StackState, parent?: pulumi.Resource) {
  // Pulumi records the provider's version. An update that the checks refuse must not raise the state's format.
  if (!hasCurrentFormat) return;
  // If the provider does not start, its first resource reports that.
  const options = { parent, version: FORMAT_VERSION };
  pulumi.runtime.invoke(START_PROVIDER, {}, options).catch(reportedElsewhere);
  // The request has to leave before the checks keep this process busy.
  await nextTurn();
}
