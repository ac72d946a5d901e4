/** Reads the declaration that the running balancer uses. */
import type Docker from "dockerode";
import { connectDocker } from "../../lib/engine/connect";
import { runInContainer } from "../../lib/engine/exec";
import { PUSHED_FILE } from "../../lib/haproxy/client";
import type { Declaration } from "../../lib/haproxy/protocol/declaration";

type Pushed = Declaration & { tlsCertificate?: string; unchecked?: string[] };

/** @returns undefined if nothing was pushed to this container */
export async function readPushed({ Id }: Docker.ContainerInspectInfo): Promise<Pushed | undefined> {
  const container = connectDocker().getContainer(Id);
  const { exitCode, stdout } = await runInContainer(container, ["cat", PUSHED_FILE], {
    user: "haproxy",
  });
  return exitCode === 0 ? (JSON.parse(stdout) as Pushed) : undefined;
}
