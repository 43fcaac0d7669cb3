import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import type * as grpc from "@grpc/grpc-js";
import { ownCall } from "../../../src/base/call-context.ts";
import { nodeId } from "../../../src/base/ids.ts";
import { NoAnswerError } from "../../../src/base/no-answer-error.ts";
import { noOpMetrics } from "../../../src/base/ports.ts";
import { systemClock } from "../../../src/base/system-ports.ts";
import { ForwardedCalls } from "../../../src/core/links/forwarded-calls.ts";
import { PeerClient } from "../../../src/core/links/peer-client.ts";
import { dial } from "../../../src/wire/channel/grpc-channel.ts";
import { forwardedCaller, isForwarded } from "../../../src/wire/forwarding.ts";
import { createServer } from "../../../src/wire/server/grpc-server.ts";
import { adminService } from "../../../src/wire/services.ts";
import type { RpcServer } from "../../../src/wire/transport.ts";
import { listen } from "./peer-harness.ts";

const caller = { principal: "Zoë, team 7", address: "10.0.0.7:40123" };

/** A broker that records the headers of each request. */
async function startReceiver(context: TestContext) {
  const received: grpc.Metadata[] = [];
  const server = createServer({}) as RpcServer & grpc.Server;
  const deleteTopic: grpc.handleUnaryCall<unknown, object> = (call, done) => {
    received.push(call.metadata);
    done(null, {});
  };
  server.addService({ DeleteTopic: adminService.DeleteTopic }, { DeleteTopic: deleteTopic });
  context.after(() => server.forceShutdown());
  return { received, address: `127.0.0.1:${await listen(server, 0)}` };
}

async function forward(
  context: TestContext,
  isAlive: boolean,
  { address = "127.0.0.1:1", peerAddress = "127.0.0.1:1" },
): Promise<void> {
  const client = new PeerClient(dial, systemClock);
  context.after(() => client.close());
  const calls = new ForwardedCalls(client, { isAlive: () => isAlive }, noOpMetrics);
  const to = { nodeId: nodeId(2), incarnation: "i2", address, peerAddress, rack: "" };
  await calls.call(to, { ...ownCall(() => 5_000), caller }, adminService.DeleteTopic, { name: "orders" });
}

test("a broker receives forwarded requests and their callers at its peer address", async (context) => {
  const receiver = await startReceiver(context);
  await forward(context, true, { peerAddress: receiver.address });
  const [headers] = receiver.received;
  assert.ok(headers !== undefined && isForwarded(headers));
  assert.deepEqual(forwardedCaller(headers), caller);
});

test("a request to a broker that does not listen, or has no link, was certainly not sent", async (context) => {
  for (const isAlive of [true, false]) {
    await assert.rejects(forward(context, isAlive, {}), (error) => error instanceof NoAnswerError && !error.wasSent);
  }
});
