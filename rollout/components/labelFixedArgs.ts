import { createHash } from "node:crypto";
import type * as docker from "@pulumi/docker";
import * as pulumi from "@pulumi/pulumi";
import { ARGUMENTS_LABEL } from "../../lib/engine/labels";

/** The official Docker provider reports a change of these as an update in place, and does not apply it. */
const FIXED_ARGS = ["cpuPeriod", "cpuQuota", "healthcheck", "init", "tmpfs"] as const;

/** Adds a label with the digest of these arguments, if any is set. Both providers replace a container for a label. */
export function labelFixedArgs<Args extends docker.ContainerArgs>(args: Args): Args {
  const values = FIXED_ARGS.map((name) => args[name]);
  if (values.every((value) => value === undefined)) return args;
  const value = pulumi
    .jsonStringify(values)
    .apply((text) => createHash("sha256").update(text).digest("hex").slice(0, 12));
  const addTo = (labels: unknown[] = []) => [...labels, { label: ARGUMENTS_LABEL, value }];
  // In one output, a secret argument would hide all labels in the state.
  const { labels } = args;
  return {
    ...args,
    labels: Array.isArray(labels) ? addTo(labels) : pulumi.output(labels).apply(addTo),
  };
}
