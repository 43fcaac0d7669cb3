import assert from "node:assert/strict";
import { test } from "node:test";
import { ProduceRelay } from "../../../src/api/relay/produce-relay.ts";
import { QuireError } from "../../../src/base/errors.ts";
import { MIB } from "../../../src/base/limits.ts";
import type { NoAnswerError } from "../../../src/base/no-answer-error.ts";
import type { BrokerInfo } from "../../../src/core/cluster/view.ts";
import type { BrokerStreamEvents, BrokerStreams } from "../../../src/wire/broker-streams.ts";
import type { ProduceRequest } from "../../../src/wire/messages/messages.ts";
import { batchOf } from "../../support/batches.ts";
import { brokerAt } from "../../support/fake-view.ts";

/** A relay whose streams accept a message only when the test calls its `sent`. */
function relayFixture() {
  const streams: BrokerStreamEvents<unknown>[] = [];
  const messages: { partitions: number[]; ids: number[]; sent(): void }[] = [];
  const send = ({ batches }: ProduceRequest, sent: () => void): void =>
    void messages.push({
      partitions: batches.map(({ partition }) => partition),
      ids: batches.map(({ correlationId }) => correlationId),
      sent,
    });
  const open = (_to: BrokerInfo, _method: unknown, events: BrokerStreamEvents<unknown>) =>
    streams.push(events) && { send };
  const relay = new ProduceRelay({ open } as unknown as BrokerStreams<BrokerInfo>);
  const outcomes: Record<number, unknown> = {};
  const produce = (partition: number, bytes = 1): (() => void) => {
    const batch = { ...batchOf(["v"]), body: Buffer.allocUnsafe(bytes) };
    return relay.produce(
      brokerAt(2, "b2:1"),
      { topic: "orders", partition, acks: "quorum", timeoutMs: 1, batch },
      (outcome) => {
        outcomes[partition] =
          outcome instanceof QuireError ? { wasSent: (outcome as NoAnswerError).wasSent } : outcome.baseOffset;
      },
    );
  };
  return { relay, streams, messages, outcomes, produce };
}

test("batches for one broker share a message, and each is answered without waiting for the others", () => {
  const { relay, streams, messages, outcomes, produce } = relayFixture();
  for (const partition of [0, 1]) produce(partition);
  relay.flush();
  assert.deepEqual(messages[0]?.partitions, [0, 1]);
  streams[0]?.receive({ results: [{ correlationId: messages[0]?.ids[1], baseOffset: 7, error: null }] });
  assert.deepEqual(outcomes, { 1: 7 });
});

test("batches wait while the leader does not read, can be dropped then, and count as unsent when the stream ends", () => {
  const { relay, streams, messages, outcomes, produce } = relayFixture();
  const cancels = [0, 1, 2, 3, 4].map((partition) => produce(partition, 2 * MIB));
  relay.flush();
  cancels[2]?.();
  messages[0]?.sent();
  assert.deepEqual(
    messages.map(({ partitions }) => partitions),
    [[0], [1], [3]],
  );

  streams[0]?.ended(undefined);
  assert.deepEqual(outcomes, {
    0: { wasSent: true },
    1: { wasSent: true },
    3: { wasSent: true },
    4: { wasSent: false },
  });
  produce(0);
  assert.equal(streams.length, 2);
});
