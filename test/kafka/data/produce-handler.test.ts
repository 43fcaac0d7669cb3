import assert from "node:assert/strict";
import { test } from "node:test";
import { KafkaAttribute } from "../../../src/base/kafka-batch.js";
import { noOpMetrics } from "../../../src/base/ports.js";
import type { ProduceRequest as Write } from "../../../src/broker/data-plane-port.js";
import { ProduceHandler } from "../../../src/kafka/data/produce-handler.js";
import type { KafkaCall, KafkaEdge } from "../../../src/kafka/server/api.js";
import { FakeClock, settle } from "../../support/fake-clock.js";
import { kafkaBatch, kafkaRecord } from "../../support/kafka-records.js";

const transactionalBatch = (sequence: number): Buffer =>
  kafkaBatch([kafkaRecord(null, "a")], { attributes: KafkaAttribute.transactional, producer: [7, 0, sequence] });

test("the batches of a transaction keep their order when the rule for its id arrives between them", async () => {
  const sequences: number[] = [];
  const produceInTransaction = ({ batch }: Write, _id: string, done: (outcome: object) => void) => done({ baseOffset: sequences.push(batch.baseSequence) - 1 });
  const routing = { clock: new FakeClock(), view: { producerName() {} }, dataPlane: { inflightBytes: 0, inflightBytesMax: 1, produceInTransaction } };
  const handler = new ProduceHandler({ routing, metrics: noOpMetrics } as unknown as KafkaEdge);
  let hasRule = false;
  let endCatchUp = (_isAllowed: boolean): void => {};
  const caughtUp = new Promise<boolean>((resolve) => {
    endCatchUp = resolve;
  });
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
