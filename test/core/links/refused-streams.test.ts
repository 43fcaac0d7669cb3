import assert from "node:assert/strict";
import { afterEach, test } from "node:test";
import * as grpc from "@grpc/grpc-js";
import { NEWEST_FEATURE_LEVEL } from "../../../src/base/feature-level.ts";
import { systemClock } from "../../../src/base/system-ports.ts";
import { Callers } from "../../../src/core/links/callers.ts";
import { encodePeerMessage, type Hello, PROTOCOL_VERSION } from "../../../src/core/links/peer-message-codec.ts";
import { peerService } from "../../../src/core/links/peer-service.ts";
import { openBidi } from "../../../src/wire/call.ts";
import { peerServerOptions } from "../../../src/wire/channel-options.ts";
import { GrpcServer } from "../../../src/wire/server/grpc-server.ts";
import { fromGrpcError } from "../../../src/wire/status.ts";
import { CLUSTER, connect, killAll, listen, quickTiming, startBroker, until } from "./peer-harness.ts";

afterEach(killAll);

const helloOf2: Hello = {
  protocolVersion: PROTOCOL_VERSION,
  clusterId: CLUSTER,
  nodeId: 2,
  incarnation: "i2",
  toNodeId: 1,
  peerAddress: "",
  featureLevel: NEWEST_FEATURE_LEVEL,
};

/** Opens a stream, sends the messages, and returns the reason of the refusal. */
async function send(address: string, ...messages: readonly Buffer[]): Promise<string> {
  const client = new grpc.Client(address, grpc.credentials.createInsecure());
  const stream = openBidi(client, peerService.Control);
  const refusal = new Promise<string>((resolve) => stream.on("error", (error) => resolve(fromGrpcError(error).reason)));
  stream.on("data", () => {});
  for (const message of messages) stream.write(message);
  const reason = await refusal;
  client.close();
  return reason;
}

test("a stream with an invalid Hello is refused with the reason, and each reason is logged once", async () => {
  const a = await startBroker(1, { timing: quickTiming });
  a.network.setPeers([{ nodeId: 2 as never, addresses: ["127.0.0.1:1"] }]);
  for (let round = 0; round < 3; round++) {
    assert.equal(
      await send(a.address, encodePeerMessage({ hello: { ...helloOf2, clusterId: "other" } })),
      "CLUSTER_MISMATCH",
    );
    assert.equal(await send(a.address, encodePeerMessage({ hello: { ...helloOf2, toNodeId: 3 } })), "CLUSTER_MISMATCH");
    assert.equal(
      await send(a.address, encodePeerMessage({ hello: { ...helloOf2, protocolVersion: 99 } })),
      "UNSUPPORTED",
    );
    assert.equal(await send(a.address, encodePeerMessage({ hello: { ...helloOf2, nodeId: 9 } })), "NOT_READY");
    assert.equal(await send(a.address, Buffer.from("GET / HTTP/1.1")), "INVALID_FIELD");
    assert.equal(await send(a.address, Buffer.alloc(0)), "INVALID_FIELD", "a heartbeat before the Hello");
    assert.equal(
      await send(a.address, encodePeerMessage({ hello: helloOf2 }), encodePeerMessage({ hello: helloOf2 })),
      "INVALID_FIELD",
      "a second Hello",
    );
  }
  assert.deepEqual(a.links, []);
  assert.equal(
    a.warnings.filter((line) => line.startsWith("refused an invalid stream")).length,
    5,
    a.warnings.join("\n"),
  );
});

test("a stream without a Hello is closed after a timeout", async () => {
  const a = await startBroker(1, { timing: { ...quickTiming, handshakeMs: 50 } });
  assert.equal(await send(a.address), "DEADLINE");
});

test("a malformed message takes the link down and is logged once, and the peer can connect again", async () => {
  const [a, b] = [await startBroker(1, { timing: quickTiming }), await startBroker(2, { timing: quickTiming })];
  await connect(a, b);
  // This stream replaces the control stream of b and then sends malformed bytes.
  assert.equal(
    await send(a.address, encodePeerMessage({ hello: helloOf2 }), Buffer.from([0xff, 0xff, 0xff])),
    "INVALID_FIELD",
  );
  await until(
    () => a.links.length >= 2 && a.network.isUp(b.node) && b.network.isUp(a.node),
    "b has its own streams again",
  );
  assert.equal(a.links[1], "down 2 closed");
  assert.equal(a.warnings.filter((line) => line.startsWith("refused an invalid stream")).length, 1);
});

test("a stream with another incarnation takes the link down at once", async () => {
  const [a, b] = [await startBroker(1), await startBroker(2)];
  await connect(a, b);
  const client = new grpc.Client(a.address, grpc.credentials.createInsecure());
  const stream = openBidi(client, peerService.Control);
  stream.on("error", () => {});
  stream.on("data", () => {});
  stream.write(encodePeerMessage({ hello: { ...helloOf2, incarnation: "other" } }));
  await until(() => a.links.length >= 2, "the link is down");
  assert.equal(a.links[1], "down 2 closed");
  client.close();
});

test("a peer that answers with a wrong Hello is dialled again and again, and logged once", async () => {
  const a = await startBroker(1, { timing: quickTiming });
  for (const answer of [Buffer.from("nonsense"), encodePeerMessage({ hello: { ...helloOf2, nodeId: 7 } })]) {
    const server = new GrpcServer(peerServerOptions);
    let dialled = 0;
    const handler = (call: grpc.ServerDuplexStream<Buffer, Uint8Array>) => {
      dialled += 1;
      call.on("error", () => {});
      call.on("data", () => call.write(answer));
    };
    server.addService({ Bulk: peerService.Bulk, Control: peerService.Control }, { Bulk: handler, Control: handler });
    const port = await listen(server, 0);
    const before = a.warnings.length;
    a.network.setPeers([{ nodeId: 2 as never, addresses: [`127.0.0.1:${port}`] }]);
    await until(() => dialled >= 8, "it is dialled again");
    assert.equal(a.warnings.length - before, 1, a.warnings.join("\n"));
    assert.deepEqual(a.links, []);
    server.forceShutdown();
  }
});

test("a broker without a cluster learns from a refused stream which broker expects it", async () => {
  const calls: string[] = [];
  const callers = new Callers({
    nodeId: 1,
    onCall: (from) => calls.push(from),
    clock: systemClock,
    handshakeMs: 60_000,
  });
  const { address } = await startBroker(1, { callers });
  for (const changes of [
    { peerAddress: "two:9801" },
    { peerAddress: "" },
    { peerAddress: "other:9801", toNodeId: 3 },
  ]) {
    assert.equal(await send(address, encodePeerMessage({ hello: { ...helloOf2, ...changes } })), "NOT_READY");
  }
  assert.deepEqual(calls, ["two:9801"]);
});
