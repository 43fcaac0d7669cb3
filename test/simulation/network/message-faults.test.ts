import assert from "node:assert/strict";
import { test } from "node:test";
import { Metadata, ServerCredentials, type UntypedServiceImplementation } from "@grpc/grpc-js";
import {
  decodePeerMessage,
  encodePeerMessage,
  PROTOCOL_VERSION,
  partsOf,
} from "../../../src/core/links/peer-message-codec.ts";
import { peerService } from "../../../src/core/links/peer-service.ts";
import { type MessageRates, noMessageFaults } from "../../../src/testing/network/message-faults.ts";
import { heartbeatEnvelope } from "../../core/links/peer-arbitraries.ts";
import type { ClientStream, ServerStream } from "./echo-service.ts";
import { TestNetwork } from "./test-network.ts";

const hello = {
  protocolVersion: PROTOCOL_VERSION,
  clusterId: "c",
  nodeId: 1,
  incarnation: "i",
  toNodeId: 2,
  peerAddress: "",
  featureLevel: 1,
};
const HELLO = encodePeerMessage({ hello });
const numbered = (round: number): Buffer => encodePeerMessage({ envelopes: partsOf(heartbeatEnvelope(round)) });
const LEADERSHIPS = encodePeerMessage({ leaderships: { full: true, leaderships: [] } });
const HEARTBEAT = Buffer.alloc(0);

/**
 * A stream between two brokers, with its received messages: rounds of envelopes, "hello", "leaderships" and
 * "heartbeat".
 */
class PeerStreams {
  readonly net: TestNetwork;
  readonly received: (number | string)[] = [];
  readonly #bytes = (message: Uint8Array): Buffer => message as Buffer;

  constructor(seed: number) {
    this.net = new TestNetwork(seed);
    const server = this.net.server.ports.createServer({});
    const accept = (call: ServerStream): void =>
      void call.on("data", (bytes: Buffer) => this.received.push(describe(bytes)));
    server.addService(peerService, { Bulk: accept, Control: accept } as unknown as UntypedServiceImplementation);
    server.bindAsync("server:9801", ServerCredentials.createInsecure(), () => undefined);
  }

  open({ from = this.net.client, greets = true } = {}): ClientStream {
    const channel = from.ports.dial("server:9801", {});
    const call = channel.makeBidiStreamRequest(
      peerService.Control.path,
      this.#bytes,
      this.#bytes,
      new Metadata(),
      {},
    ) as unknown as ClientStream;
    call.on("error", () => undefined);
    if (greets) this.send(call, HELLO);
    return call;
  }

  send(call: ClientStream, bytes: Buffer): void {
    call.write(bytes as unknown as string);
  }

  /** The received rounds, in order. */
  get rounds(): number[] {
    return this.received.filter((what) => typeof what === "number");
  }
}

function describe(bytes: Buffer): number | string {
  if (bytes.length === 0) return "heartbeat";
  const { hello, leaderships, envelopes } = decodePeerMessage(bytes);
  if (hello !== undefined) return "hello";
  if (leaderships !== undefined) return "leaderships";
  const [envelope] = envelopes;
  return envelope !== undefined && "message" in envelope && envelope.message.kind === "heartbeat"
    ? envelope.message.round
    : "other";
}

/** Sends a hundred numbered messages with these faults. */
async function underFault(rates: Partial<MessageRates>): Promise<PeerStreams> {
  const peers = new PeerStreams(5);
  const call = peers.open();
  await peers.net.pass(100);
  peers.net.network.faults.messages({ ...noMessageFaults, ...rates });
  for (let round = 1; round <= 100; round++) {
    peers.send(call, numbered(round));
    await peers.net.pass(2);
  }
  await peers.net.pass(20_000);
  return peers;
}

const inOrder = Array.from({ length: 100 }, (_, i) => i + 1);
const sorted = (rounds: readonly number[]): number[] => [...rounds].sort((a, b) => a - b);

test("without faults, all messages arrive in order", async () => {
  assert.deepEqual((await underFault({})).rounds, inOrder);
});

test("a message does not change when its sender reuses the memory", async () => {
  const peers = new PeerStreams(4);
  const call = peers.open();
  await peers.net.pass(50);
  const bytes = numbered(1);
  peers.send(call, bytes);
  bytes.fill(0);
  await peers.net.pass(50);
  assert.deepEqual(peers.received, ["hello", 1]);
});

test("a drop fault loses some messages and keeps the order of the others", async () => {
  const { rounds, net } = await underFault({ drop: 200 });
  assert.ok(rounds.length > 50 && rounds.length < 100);
  assert.deepEqual(rounds, sorted(rounds));
  assert.equal(net.network.faults.counts["messages dropped"], 100 - rounds.length);
});

test("a reorder fault delays some messages and loses none", async () => {
  const { rounds } = await underFault({ reorder: 200 });
  assert.notDeepEqual(rounds, inOrder);
  assert.deepEqual(sorted(rounds), inOrder);
});

test("duplicate and replay faults deliver some messages twice", async () => {
  for (const rates of [{ duplicate: 200 }, { replay: 200 }]) {
    const { rounds } = await underFault(rates);
    assert.ok(rounds.length > 105);
    assert.deepEqual([...new Set(sorted(rounds))], inOrder);
  }
});

test("no fault affects Hellos, leaderships and heartbeats", async () => {
  const peers = new PeerStreams(6);
  peers.net.network.faults.messages({ drop: 1_000, duplicate: 0, reorder: 0, replay: 0 });
  const call = peers.open();
  for (const bytes of [numbered(1), LEADERSHIPS, HEARTBEAT, numbered(2), HEARTBEAT]) peers.send(call, bytes);
  await peers.net.pass(1_000);
  assert.deepEqual(peers.received, ["hello", "leaderships", "heartbeat", "heartbeat"]);
});

test("a replayed message can arrive on a later connection of the same two processes, after its Hello", async () => {
  const peers = new PeerStreams(7);
  peers.net.network.faults.messages({ ...noMessageFaults, replay: 1_000 });
  const call = peers.open();
  peers.send(call, numbered(1));
  await peers.net.pass(50);
  call.cancel();
  peers.open();
  await peers.net.pass(20_000);
  assert.deepEqual(peers.received, ["hello", 1, "hello", 1]);
});

test("a replayed message arrives neither on a stream without a Hello nor on one from another process", async () => {
  const peers = new PeerStreams(7);
  peers.net.network.faults.messages({ ...noMessageFaults, replay: 1_000 });
  const call = peers.open();
  peers.send(call, numbered(1));
  await peers.net.pass(50);
  call.cancel();
  peers.open({ from: peers.net.node("another") });
  await peers.net.pass(50);
  peers.open({ greets: false });
  await peers.net.pass(20_000);
  assert.deepEqual(peers.received, ["hello", 1, "hello"]);
  assert.equal(peers.net.network.faults.counts["delayed messages without a stream"], 1);
});

test("a paused process gets a replayed message when it resumes", async () => {
  const peers = new PeerStreams(7);
  peers.net.network.faults.messages({ ...noMessageFaults, replay: 1_000 });
  peers.send(peers.open(), numbered(1));
  await peers.net.pass(50);
  peers.net.server.process.pause();
  await peers.net.pass(20_000);
  assert.deepEqual(peers.received, ["hello", 1]);
  peers.net.server.process.resume();
  await peers.net.pass(1);
  assert.deepEqual(peers.received, ["hello", 1, 1]);
});

test("a replayed message for a dead process is lost", async () => {
  const peers = new PeerStreams(8);
  peers.net.network.faults.messages({ ...noMessageFaults, replay: 1_000 });
  peers.send(peers.open(), numbered(1));
  await peers.net.pass(50);
  peers.net.server.process.die();
  await peers.net.pass(20_000);
  assert.deepEqual(peers.received, ["hello", 1]);
});

test("dropped messages do not use up the flow-control window", async () => {
  const peers = new PeerStreams(9);
  const call = peers.open();
  await peers.net.pass(50);
  peers.net.network.faults.messages({ ...noMessageFaults, drop: 1_000 });
  let written = 0;
  const large = encodePeerMessage({
    envelopes: Array.from({ length: 20_000 }, (_, i) => partsOf(heartbeatEnvelope(i))).flat(),
  });
  for (let i = 0; i < 40; i++) {
    call.write(large as unknown as string, () => (written += 1));
    await peers.net.pass(1);
  }
  assert.ok(large.length * 40 > 8 * 1024 * 1024, "more than a window");
  assert.equal(written, 40);
});
