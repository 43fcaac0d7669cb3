import assert from "node:assert/strict";
import { once } from "node:events";
import net from "node:net";
import { type TestContext, test } from "node:test";
import { NEWEST_FEATURE_LEVEL } from "../../../src/base/feature-level.ts";
import { nodeId } from "../../../src/base/ids.ts";
import { limits } from "../../../src/base/limits.ts";
import { OutgoingStream } from "../../../src/core/links/outgoing-stream.ts";
import { PROTOCOL_VERSION } from "../../../src/core/links/peer-message-codec.ts";
import { peerTimingOf } from "../../../src/core/links/peer-timing.ts";
import { BrokerCredentials } from "../../../src/node/broker-credentials.ts";
import { dialWith } from "../../../src/wire/channel/grpc-channel.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { materialOf, ours } from "../../wire/tls/tls-fixture.ts";

const timing = peerTimingOf({ heartbeatMs: 100, electionTimeoutMs: 1_000 });
const hello = {
  protocolVersion: PROTOCOL_VERSION,
  nodeId: nodeId(1),
  clusterId: "c",
  incarnation: "i1",
  peerAddress: "",
  featureLevel: NEWEST_FEATURE_LEVEL,
  toNodeId: 2,
};
const nothing = (): void => {};

/** Opens a stream with TLS to a server that never answers. `isClosedAfter` moves the clock of the stream. */
async function dialSilentServer(context: TestContext) {
  const server = net.createServer((socket) => socket.on("error", nothing).resume()).listen(0, "127.0.0.1");
  context.after(() => server.close());
  await once(server, "listening");
  const address = `127.0.0.1:${(server.address() as net.AddressInfo).port}`;
  const dial = dialWith(
    new BrokerCredentials({
      source: { material: materialOf(ours.broker(1)) },
      clock: new FakeClock(),
      onFailure: nothing,
    }),
  );
  const clock = new FakeClock();
  let isClosed = false;
  const events = { onOpen: nothing, onReceived: nothing, onClosed: () => (isClosed = true) };
  const stream = new OutgoingStream({ kind: "control", address, hello, dial, clock, timing, graceMsMax: 0 }, events);
  context.after(() => stream.close());
  const isClosedAfter = (ms: number): boolean => {
    clock.advance(ms);
    return isClosed;
  };
  return { server, isClosedAfter };
}

test("a stream without a connection closes after the short limit", async (context) => {
  const { isClosedAfter } = await dialSilentServer(context);
  assert.deepEqual([isClosedAfter(timing.handshakeMs - 1), isClosedAfter(1)], [false, true]);
});

test("a stream whose TLS handshake has begun gets the time for that handshake too", async (context) => {
  const { server, isClosedAfter } = await dialSilentServer(context);
  const [socket] = await once(server, "connection");
  await once(socket, "data");
  assert.deepEqual([isClosedAfter(limits.tlsHandshakeMs + timing.handshakeMs - 1), isClosedAfter(1)], [false, true]);
});
