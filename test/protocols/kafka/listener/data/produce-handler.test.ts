import assert from "node:assert/strict";
import { test } from "node:test";
import { ownedId, transactionalOwner } from "../../../../../src/base/access/producer-owner.ts";
import { noOpMetrics, silentLogger } from "../../../../../src/base/ports.ts";
import { KafkaAttribute } from "../../../../../src/base/records/kafka-batch.ts";
import type { ProduceRequest as Write } from "../../../../../src/core/broker/data-plane-port.ts";
import { ProduceHandler } from "../../../../../src/protocols/kafka/listener/data/produce-handler.ts";
import type { KafkaCall, KafkaEdge } from "../../../../../src/protocols/kafka/listener/server/api.ts";
import { ErrorCode } from "../../../../../src/protocols/kafka/protocol/error-codes.ts";
import { FakeClock, settle } from "../../../../support/fake-clock.ts";
import { ALL_PACKINGS, kafkaBatch, kafkaRecord } from "../../../../support/kafka-records.ts";

const transactionalBatch = (sequence: number): Buffer =>
  kafkaBatch([kafkaRecord(null, "a")], { attributes: KafkaAttribute.transactional, producer: [7, 0, sequence] });

test("the batches of a transaction keep their order when the rule for its id arrives between them", async () => {
  const sequences: number[] = [];
  const produceInTransaction = ({ batch }: Write, _id: string, done: (outcome: object) => void) =>
    done({ baseOffset: sequences.push(batch.baseSequence) - 1 });
  const routing = {
    clock: new FakeClock(),
    view: { producerName() {}, topic() {} },
    dataPlane: { inflightBytes: 0, inflightBytesMax: 1, produceInTransaction },
  };
  const handler = new ProduceHandler({ routing, metrics: noOpMetrics } as unknown as KafkaEdge);
  let hasRule = false;
  const { promise: caughtUp, resolve: endCatchUp } = Promise.withResolvers<boolean>();
  const permissions = { allows: ({ resource }: { resource: string }) => resource === "topic" || hasRule };
  const call = { version: 11, connection: {}, permissions, may: () => caughtUp, charge() {} } as unknown as KafkaCall;
  const produce = (sequence: number) => {
    const topics = [{ name: "orders", partitions: [{ index: 0, records: transactionalBatch(sequence) }] }];
    return handler.produce({ transactionalId: "billing", acks: -1, timeoutMs: 1_000, topics }, call);
  };
  const first = produce(0);
  await settle();
  hasRule = true;
  const second = produce(1);
  await settle();
  endCatchUp(true);
  await Promise.all([first, second]);
  assert.deepEqual(sequences, [0, 1]);
});

test("a compressed batch without a possible largest timestamp gets the true one, and is not overtaken while it is unpacked", async () => {
  const stored: number[] = [];
  const produce = ({ batch }: Write, done: (outcome: object) => void) =>
    done({ baseOffset: stored.push(batch.maxTimestampMs) - 1 });
  const dataPlane = { inflightBytes: 0, inflightBytesMax: 1, produce };
  const routing = { clock: new FakeClock(), view: { topic() {} }, dataPlane };
  const handler = new ProduceHandler({ routing, metrics: noOpMetrics, logger: silentLogger } as unknown as KafkaEdge);
  const call = { version: 11, connection: {}, caller: { address: "127.0.0.1:1" }, charge() {} } as unknown as KafkaCall;
  const timed = (...timestamps: number[]) => timestamps.map((timestampMs) => kafkaRecord(null, "a", timestampMs));
  const batches = [
    ...ALL_PACKINGS.map((packing, at) => kafkaBatch(timed(50, 100 + at, 70), { packing, maxTimestampMs: -1 })),
    ...[10, -7, 2 ** 62].flatMap((maxTimestampMs) =>
      (["gzip", "none"] as const).map((packing) => kafkaBatch(timed(50, 90, 10), { packing, maxTimestampMs })),
    ),
    kafkaBatch(timed(50), { packing: "gzip", maxTimestampMs: -1, damage: (bytes) => bytes.subarray(0, -3) }),
    kafkaBatch(timed(7)),
  ];
  const responses = await Promise.all(
    batches.map((records) =>
      handler.produce(
        {
          transactionalId: null,
          acks: -1,
          timeoutMs: 1_000,
          topics: [{ name: "orders", partitions: [{ index: 0, records }] }],
        },
        call,
      ),
    ),
  );
  assert.deepEqual(stored, [100, 101, 102, 103, 104, 105, 90, 90, 90, 90, 90, 90, 7]);
  assert.equal(responses.at(-2)?.topics[0]?.partitions[0]?.errorCode, ErrorCode.INVALID_RECORD);
});

test("a batch needs a producer id of its user, or in a transaction one of its transactional id", async () => {
  const write = (...rest: unknown[]) => (rest.at(-1) as (outcome: object) => void)({ baseOffset: 0 });
  const dataPlane = { inflightBytes: 0, inflightBytesMax: 1, produce: write, produceInTransaction: write };
  const routing = { clock: new FakeClock(), view: { producerName() {}, topic() {} }, dataPlane };
  const handler = new ProduceHandler({ routing, metrics: noOpMetrics } as unknown as KafkaEdge);
  const permissions = { allows: () => true, refusal: () => new Error("the user may not alter the cluster") };
  const call = {
    version: 11,
    connection: {},
    caller: { principal: "eve" },
    permissions,
    charge() {},
  } as unknown as KafkaCall;
  const codeOf = async (owner: string, transactionalId: string | null): Promise<unknown> => {
    const attributes = transactionalId === null ? 0 : KafkaAttribute.transactional;
    const records = kafkaBatch([kafkaRecord(null, "a")], { attributes, producer: [ownedId(7, owner), 0, 0] });
    const topics = [{ name: "orders", partitions: [{ index: 0, records }] }];
    return (await handler.produce({ transactionalId, acks: -1, timeoutMs: 1_000, topics }, call))?.topics?.[0]
      ?.partitions?.[0]?.errorCode;
  };
  const billing = transactionalOwner("billing");
  assert.deepEqual([await codeOf("eve", null), await codeOf(billing, "billing")], [ErrorCode.NONE, ErrorCode.NONE]);
  for (const owner of ["ada", billing]) {
    assert.equal(await codeOf(owner, null), ErrorCode.CLUSTER_AUTHORIZATION_FAILED);
    assert.equal(await codeOf(owner, "other"), ErrorCode.INVALID_PRODUCER_ID_MAPPING);
  }
});

test("a response waits for the outcomes of all its batches, in whichever order they come", async () => {
  const answers: ((outcome: object) => void)[] = [];
  const produce = (_write: Write, done: (typeof answers)[number]) => answers.push(done);
  const routing = {
    clock: new FakeClock(),
    view: { producerName() {}, topic() {} },
    dataPlane: { inflightBytes: 0, inflightBytesMax: 1, produce },
  };
  const handler = new ProduceHandler({ routing, metrics: noOpMetrics } as unknown as KafkaEdge);
  const call = { version: 11, connection: {}, caller: {}, charge() {} } as unknown as KafkaCall;
  const partitions = [0, 1].map((index) => ({ index, records: kafkaBatch([kafkaRecord(null, "a")]) }));
  let offsets: number[] | undefined;
  void handler
    .produce({ transactionalId: null, acks: -1, timeoutMs: 1_000, topics: [{ name: "orders", partitions }] }, call)
    .then((response) => {
      offsets = response?.topics[0]?.partitions.map(({ baseOffset }) => baseOffset);
    });

  answers[1]?.({ baseOffset: 7 });
  answers[1]?.({ baseOffset: 8 });
  await settle();
  assert.equal(offsets, undefined);

  answers[0]?.({ baseOffset: 3 });
  await settle();
  assert.deepEqual(offsets, [3, 7]);
});
