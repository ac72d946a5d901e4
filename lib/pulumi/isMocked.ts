import * as pulumi from "@pulumi/pulumi";

/** Whether a test has replaced Pulumi's engine with `setMocks`. Such a test needs no Docker engine either. */
export const isMocked = () => "mocks" in (pulumi.runtime.getMonitor() ?? {});
