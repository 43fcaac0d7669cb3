import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import { QuireError, toQuireError } from "../../../../src/base/errors.ts";
import { NoAnswerError } from "../../../../src/base/no-answer-error.ts";
import { EntryKind } from "../../../../src/base/records/entry-kind.ts";
import type { ProduceRequest } from "../../../../src/core/broker/data-plane-port.ts";
import type { PlainRecord, WrittenRecords } from "../../../../src/server/routing/plain-record.ts";
import type { WriteRelay } from "../../../../src/server/routing/streams/write/write-relay.ts";
import { Writer, type WriterSettings } from "../../../../src/server/routing/streams/write/writer.ts";
import { type WriteOptions, write } from "../../../../src/server/routing/streams/write.ts";
import type { SessionCall } from "../../../../src/server/security/session-call.ts";
import { RecordsCursor } from "../../../../src/wire/codecs/records-codec.ts";
import { FakeClock, settle } from "../../../support/fake-clock.ts";
import type { FakeReplica } from "../../../support/fake-replica.ts";
import { fakeSessionCall } from "../../../support/fake-session-call.ts";
import { localWrites } from "../../../support/local-writes.ts";
import { linkBrokers } from "../linked-brokers.ts";

/** A batch on its way to the leader. */
interface Attempt {
  readonly request: ProduceRequest;
  answer(outcome: WrittenRecords | QuireError): void;
}

export const lostAnswer = new NoAnswerError(new QuireError("BROKER_UNREACHABLE", "the connection was closed"), true);
export const recordOf = (value: string, more: Partial<PlainRecord> = {}): PlainRecord => ({
  value: Buffer.from(value),
  headers: [],
  ...more,
});

/**
 * Broker 1 writes to the two partitions of `orders`, which the real data plane of broker 2 leads. The test carries the
 * batches and moves the clock.
 */
export function writeFixture(context: TestContext, settings: Partial<WriterSettings> = {}) {
  const { asked, leader, replicas } = linkBrokers(context);
  const { view } = asked;
  const clock = new FakeClock();
  const attempts: Attempt[] = [];
  const relay: WriteRelay = {
    produce(_to, request, answer) {
      attempts.push({ request, answer });
      return () => {};
    },
    flush() {},
  };
  const producer = { ids: 0, epochs: 1_000 };
  const takeProducerId = async () => ({ producerId: ++producer.ids, epoch: 0, epochs: producer.epochs });
  const writer = new Writer({
    ...localWrites,
    relay,
    ...settings,
    view,
    clock,
    dataPlane: asked.dataPlane,
    takeProducerId,
  });
  const routing = { ...asked.routing, clock, writer };
  const session = fakeSessionCall(clock);

  const advance = async (ms: number): Promise<void> => {
    await settle();
    clock.advance(ms);
    await settle();
  };
  /** Returns the next attempt, after the pause that precedes it. */
  const next = async (): Promise<Attempt> => {
    await settle();
    if (attempts.length === 0) await advance(400);
    return attempts.shift() ?? assert.fail("a batch is sent");
  };
  /** Gives a batch to the leader, and returns its answer. */
  const arrive = ({ request }: Attempt): Promise<WrittenRecords | QuireError> =>
    new Promise(
      (resolve) =>
        void leader.dataPlane.produce(request, (outcome) =>
          resolve(outcome instanceof Error ? toQuireError(outcome) : outcome),
        ),
    );
  /** Carries all batches and their answers. */
  const deliver = async (): Promise<void> => {
    for (await advance(400); attempts.length > 0; await advance(400))
      for (const attempt of attempts.splice(0)) attempt.answer(await arrive(attempt));
  };
  /** Resolves with the offset of the first record, or the reason of the error. */
  const send = (
    records: string | readonly PlainRecord[],
    { call = session.call, ...options }: WriteOptions & { call?: SessionCall } = {},
  ) =>
    write(routing, "orders", typeof records === "string" ? [recordOf(records)] : records, call, {
      partition: 0,
      ...options,
    }).then(
      ([part]) => (part?.outcome instanceof QuireError ? part.outcome.reason : part?.outcome.baseOffset),
      (error: QuireError) => error.reason,
    );
  const stored = (partition = 0): string[] => recordsOf(replicas[partition] as FakeReplica).map(({ value }) => value);
  return {
    asked,
    leader,
    replicas,
    view,
    clock,
    writer,
    routing,
    session,
    producer,
    attempts,
    advance,
    next,
    arrive,
    deliver,
    send,
    stored,
  };
}

export function recordsOf({ frames }: FakeReplica): { value: string; timestampMs: number }[] {
  const records = [];
  for (const { body, batch } of frames.filter(({ kind }) => kind === EntryKind.records)) {
    for (const cursor = new RecordsCursor(body); cursor.next();) {
      records.push({ value: String(cursor.value), timestampMs: batch.baseTimestampMs + cursor.timestampDeltaMs });
    }
  }
  return records;
}
