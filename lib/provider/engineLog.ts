/** How a provider sends its messages to Pulumi. */
import * as grpc from "@grpc/grpc-js";
import { EngineClient } from "@pulumi/pulumi/proto/engine_grpc_pb";
import type { LogRequest } from "@pulumi/pulumi/proto/engine_pb";

/**
 * @param address that of the Pulumi process
 * @returns a function that sends one message. It never fails, because Pulumi may have exited.
 */
export function connectEngineLog(address: string): (entry: LogRequest) => Promise<void> {
  const engine = new EngineClient(address, grpc.credentials.createInsecure());
  const metadata = new grpc.Metadata();
  // With PULUMI_GRPC_AUTH=require, Pulumi 3.283 and newer refuse a request without the token of the run.
  const token = process.env.PULUMI_RPC_TOKEN;
  if (token) metadata.set("authorization", `Bearer ${token}`);
  return (entry) => new Promise((resolve) => engine.log(entry, metadata, () => resolve()));
}
