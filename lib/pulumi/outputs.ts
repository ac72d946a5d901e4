/** Reads Pulumi's outputs in asynchronous code. */
import * as pulumi from "@pulumi/pulumi";
import { isKnown } from "./internals/runtime";

/** Waits for all outputs in a value. It never resolves if one of them is unknown. */
export const awaitOutputs = <T>(value: T) =>
  new Promise<pulumi.Unwrap<T>>((resolve) => pulumi.output(value).apply(resolve));

export const isUnknown = async (output: pulumi.Output<unknown>) => !(await isKnown(output));

/** The value of an output; undefined if the preview does not know it. */
export const peek = async <T>(output: pulumi.Output<T>) =>
  (await isKnown(output)) ? awaitOutputs(output) : undefined;
