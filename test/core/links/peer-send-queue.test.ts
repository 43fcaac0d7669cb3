import assert from "node:assert/strict";
import { test } from "node:test";
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { replicaSetId, term } from "../../../src/base/ids.ts";
import { limits, MIB } from "../../../src/base/limits.ts";
import { decodePeerMessage } from "../../../src/core/links/peer-message-codec.ts";
import { PeerSendQueue } from "../../../src/core/links/peer-send-queue.ts";
import { appendEnvelope, heartbeatEnvelope, snapshotEnvelope } from "./peer-arbitraries.ts";

function sendQueue(bytesMax = 8 * MIB) {
  const written: { readonly message: Buffer; readonly taken: () => void }[] = [];
  return {
    written,
    box: new PeerSendQueue(bytesMax, (parts, taken) => written.push({ message: Buffer.concat(parts), taken })),
  };
}

test("a thousand envelopes of one turn are sent in one message", () => {
  const { box, written } = sendQueue();
  for (let round = 0; round < 1_000; round++) assert.ok(box.push(heartbeatEnvelope(round)));
  box.flush();
  assert.equal(written.length, 1);
  assert.equal(decodePeerMessage(written[0]?.message ?? Buffer.alloc(0)).envelopes.length, 1_000);
});

test("thousands of small envelopes are divided into several messages", () => {
  const { box, written } = sendQueue();
  for (let round = 0; round < 2_500; round++) box.push(heartbeatEnvelope(round));
  box.flush();
  assert.deepEqual(
    written.map(({ message }) => decodePeerMessage(message).envelopes.length),
    [1_024, 1_024, 452],
  );
});

test("a resignation follows the earlier envelopes, so that no heartbeat puts a follower to sleep after it", () => {
  const { box, written } = sendQueue();
  for (let round = 0; round < 1_500; round++) box.push(heartbeatEnvelope(round));
  box.pushLeaderships({ full: false, leaderships: [{ replicaSetId: replicaSetId(1), term: term(1), leads: false }] });
  box.flush();
  assert.deepEqual(
    written
      .map(({ message }) => decodePeerMessage(message))
      .map(({ envelopes, leaderships }) => (leaderships === undefined ? envelopes.length : "resignation")),
    [1_024, 476, "resignation"],
  );
});

test("two batches that have just passed half a megabyte share a message", () => {
  const { box, written } = sendQueue();
  for (const round of [0, 1]) box.push(appendEnvelope(MIB / 2 + 16_384, round));
  box.flush();
  assert.equal(written.length, 1);
});

test("messages have about a megabyte, and the send queue keeps the rest while the connection has two megabytes to send", () => {
  const { box, written } = sendQueue();
  for (let round = 0; round < 60; round++) assert.ok(box.push(appendEnvelope(100_000, round)));
  box.flush();
  assert.equal(written.length, 2);
  for (const { message } of written)
    assert.ok(message.length > 0.9 * MIB && message.length <= limits.sharedMessageBytes, `${message.length} bytes`);
  box.flush();
  assert.equal(written.length, 2, "the connection has taken nothing");
  for (let at = 0; at < written.length; at++) written[at]?.taken();
  assert.equal(box.bytes, 0);
  const rounds = written
    .flatMap(({ message }) => decodePeerMessage(message).envelopes)
    .map((envelope) => ("message" in envelope && "round" in envelope.message ? envelope.message.round : -1));
  assert.deepEqual(
    rounds,
    Array.from({ length: 60 }, (_, at) => at),
  );
});

test("a full send queue refuses envelopes, and an empty one takes an envelope of any size", () => {
  const { box } = sendQueue(MIB);
  assert.ok(box.push(appendEnvelope(3 * MIB, 0)));
  assert.equal(box.push(heartbeatEnvelope(1)), false);
  box.clear();
  assert.equal(box.bytes, 0);
  assert.ok(box.push(heartbeatEnvelope(1)));
  assert.ok(box.push(appendEnvelope(MIB / 2, 2)));
  assert.ok(box.push(appendEnvelope(MIB / 2, 3)));
  assert.equal(box.push(heartbeatEnvelope(4)), false);
});

test("sent envelopes are freed, also while the send queue never becomes empty", async () => {
  setFlagsFromString("--expose-gc");
  const collect = runInNewContext("gc") as () => void;
  const { box, written } = sendQueue();
  const sent: WeakRef<object>[] = [];
  for (let round = 0; round < 40; round++) {
    const envelope = appendEnvelope(100_000, round);
    sent.push(new WeakRef(envelope));
    assert.ok(box.push(envelope));
  }
  box.flush();
  assert.equal(written.length, 2);
  await new Promise((resolve) => setImmediate(resolve));
  collect();
  assert.deepEqual([sent[0]?.deref(), sent[39]?.deref() === undefined], [undefined, false]);
});

test("a send queue that is busy but not full takes a snapshot that is larger than its limit", () => {
  const { box, written } = sendQueue(4 * MIB);
  assert.ok(box.push(appendEnvelope(100, 0)));
  box.flush();
  assert.ok(box.push(snapshotEnvelope(5 * MIB)));
  assert.equal(box.push(snapshotEnvelope(5 * MIB, 8)), false);
  for (let at = 0; at < written.length; at++) written[at]?.taken();
  assert.equal(box.bytes, 0);
});
