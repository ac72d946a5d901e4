import { promisify } from "node:util";
import * as grpc from "@grpc/grpc-js";
import { EngineService } from "@pulumi/pulumi/proto/engine_grpc_pb";
import { LogRequest } from "@pulumi/pulumi/proto/engine_pb";
import { Empty } from "google-protobuf/google/protobuf/empty_pb";
import { connectEngineLog } from "../../../../lib/provider/engineLog";

afterEach(() => jest.restoreAllMocks());

test.each([
  [{ PULUMI_RPC_TOKEN: "of-the-run" }, ["Bearer of-the-run"]],
  [{}, []],
])("with %j, a provider's message has the authorization %j", async (env, authorization) => {
  const received: unknown[] = [];
  const log: grpc.handleUnaryCall<LogRequest, Empty> = ({ metadata, request }, reply) => {
    received.push([request.getMessage(), metadata.get("authorization")]);
    reply(null, new Empty());
  };
  const engine = new grpc.Server();
  engine.addService(EngineService, { log });
  const bind = promisify(engine.bindAsync.bind(engine));
  const port = await bind("127.0.0.1:0", grpc.ServerCredentials.createInsecure());
  jest.replaceProperty(process, "env", env);
  await connectEngineLog(`127.0.0.1:${port}`)(new LogRequest().setMessage("a warning"));
  engine.forceShutdown();
  expect(received).toEqual([["a warning", authorization]]);
});
