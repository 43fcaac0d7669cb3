import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { partitionOfKey } from "../../../../../src/base/algorithms/murmur2.ts";
import { COORDINATOR_PARTITIONS, coordinatorOf } from "../../../../../src/base/topics/coordinator-topic.ts";
import type { NewInstance } from "../../../../../src/core/broker/kafka-transactions/id-steps.ts";
import type { KafkaCall, KafkaEdge } from "../../../../../src/protocols/kafka/listener/server/api.ts";
import { initProducerId } from "../../../../../src/protocols/kafka/listener/transactions/init-producer-id.ts";
import { TransactionEdge } from "../../../../../src/protocols/kafka/listener/transactions/transaction-edge.ts";
import { ProducerIds } from "../../../../../src/server/routing/producer-ids.ts";
import type { Routing } from "../../../../../src/server/routing/routing.ts";
import { FakeClock } from "../../../../support/fake-clock.ts";

/**
 * Starts producers at the same time on a broker that has no producer ids yet. Returns the coordinators of their ids.
 */
async function startTogether(transactionalIds: readonly string[]): Promise<number[]> {
  let blocks = 0;
  async function reserveProducerIds(count: number): Promise<unknown> {
    await nextTurn();
    assert.ok(++blocks < 10, `${transactionalIds.join(" and ")} use up one block of ids after the other`);
    return { producerId: blocks * count };
  }
  const coordinator = { init: async ({ spareId }: NewInstance) => ({ producerId: spareId, producerEpoch: 0 }) };
  const routing = {
    clock: new FakeClock(),
    view: { topic: () => ({}) },
    admin: { reserveProducerIds },
    forwarder: { run: (_: unknown, { local }: { local(): unknown }) => local() },
    transactions: { kafkaCoordinator: () => coordinator },
  } as unknown as Routing;
  const edge = new TransactionEdge({ routing, producerIds: new ProducerIds(routing) } as KafkaEdge);
  const call = { version: 4, caller: {}, may: async () => true } as unknown as KafkaCall;
  const fields = { transactionTimeoutMs: 1_000, producerId: -1, producerEpoch: -1 };
  const responses = await Promise.all(
    transactionalIds.map((transactionalId) => initProducerId(edge, { transactionalId, ...fields }, call)),
  );
  return responses.map(({ producerId = -1 }) => coordinatorOf(producerId).partition);
}

test("producers that start together each get an id of their coordinator", async () => {
  const names = Array.from({ length: 400 }, (_, at) => `app-${at}`);
  const pairs = names.slice(0, 20).map((_, at) => names.slice(at, at + 2));
  for (const together of [...pairs, names]) {
    const expected = together.map((name) => partitionOfKey(Buffer.from(name), COORDINATOR_PARTITIONS));
    assert.deepEqual(await startTogether(together), expected);
  }
});
