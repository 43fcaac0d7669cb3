import assert from "node:assert/strict";
import { test } from "node:test";
import { offset } from "../../../../../src/base/ids.ts";
import { KIB } from "../../../../../src/base/limits.ts";
import { EntryKind } from "../../../../../src/base/records/entry-kind.ts";
import { plainHeader } from "../../../../../src/base/records/record-batch.ts";
import { systemClock } from "../../../../../src/base/system-ports.ts";
import { listOffsets } from "../../../../../src/protocols/kafka/listener/data/offset-lookups.ts";
import { offerKafkaBatch } from "../../../../../src/protocols/kafka/listener/records/offer-kafka-batch.ts";
import type { KafkaCall } from "../../../../../src/protocols/kafka/listener/server/api.ts";
import { ErrorCode } from "../../../../../src/protocols/kafka/protocol/error-codes.ts";
import type { Routing } from "../../../../../src/server/routing/routing.ts";
import { RecordsEncoder } from "../../../../../src/wire/codecs/records-codec.ts";
import { CompactedCluster, AT as PRICES } from "../../../../core/broker/compaction/compacted-cluster.ts";
import { AT, fixture } from "../../../../core/broker/fixture.ts";
import { kafkaBatch, kafkaRecord } from "../../../../support/kafka-records.ts";

test("after a batch whose late record is trimmed, a search by time reads only the batch with the answer", async (t) => {
  const { dataPlane, replica } = fixture();
  const encoder = new RecordsEncoder();
  encoder.append(undefined, "trimmed", 900);
  encoder.append(undefined, "kept", 0);
  const body = encoder.take();
  replica.propose(
    {
      kind: EntryKind.records,
      body,
      batch: plainHeader(body, { recordCount: 2, baseTimestampMs: 100, maxTimestampMs: 1_000 }),
    },
    () => {},
  );
  for (let count = 0; count < 10; count++) replica.add(["v".repeat(600 * KIB)], 100);
  replica.add(["found"], 200);
  await dataPlane.trim(AT, offset(1));
  const [fetch, search] = [t.mock.method(dataPlane, "fetch"), t.mock.method(dataPlane, "listOffset")];
  const { signal } = new AbortController();
  const call = { signal, remainingMs: () => 1_000 } as unknown as KafkaCall;
  const request = {
    isolationLevel: 0,
    topics: [{ name: AT.topic, partitions: [{ partitionIndex: 0, timestamp: 150 }] }],
  };
  const { topics } = await listOffsets(
    { dataPlane, view: {}, clock: systemClock } as unknown as Routing,
    request as Parameters<typeof listOffsets>[1],
    call,
  );
  assert.deepEqual(topics?.[0]?.partitions, [
    { partitionIndex: 0, errorCode: 0, offset: 12, timestamp: 200, leaderEpoch: 3 },
  ]);
  assert.deepEqual(
    fetch.mock.calls.map((each) => each.arguments[0].offset),
    [1, 12],
  );
  assert.ok(search.mock.calls.every((each) => each.arguments[2] === signal));
});

test("a search by time that is cancelled while it waits for the disk fails, and does not report that no record exists", async (t) => {
  const { dataPlane, replica } = fixture();
  replica.add(["found"], 200);
  replica.isCached = false;
  const cancelled = new AbortController();
  t.mock.method(dataPlane.pace, "turn", async () => cancelled.abort());
  const call = { signal: cancelled.signal, remainingMs: () => 1_000 } as unknown as KafkaCall;
  const request = {
    isolationLevel: 0,
    topics: [{ name: AT.topic, partitions: [{ partitionIndex: 0, timestamp: 150 }] }],
  };
  const { topics } = await listOffsets(
    { dataPlane, view: {}, clock: systemClock } as unknown as Routing,
    request as Parameters<typeof listOffsets>[1],
    call,
  );
  assert.deepEqual(topics?.[0]?.partitions, [{ partitionIndex: 0, errorCode: ErrorCode.NOT_LEADER_OR_FOLLOWER }]);
});

test("a search by time finds the exact record in a stored Kafka batch whose header lacks the largest timestamp", async () => {
  const cluster = await CompactedCluster.start({ cleanup: "delete" });
  for (const timestamps of [
    [100, 130, 110],
    [120, 190, 150],
  ]) {
    const records = timestamps.map((timestampMs) => kafkaRecord(null, "v", timestampMs));
    // Earlier releases passed the batch on as it is here.
    const batch = offerKafkaBatch(kafkaBatch(records, { packing: "gzip", maxTimestampMs: -1 }));
    await new Promise((resolve) =>
      cluster.dataPlane.produce({ ...PRICES, acks: "quorum", timeoutMs: 1_000, batch }, resolve),
    );
  }
  const call = { signal: new AbortController().signal, remainingMs: () => 1_000 } as unknown as KafkaCall;
  const partitions = [101, 131, 191, -3].map((timestamp) => ({ partitionIndex: 0, timestamp }));
  const request = { isolationLevel: 0, topics: [{ name: PRICES.topic, partitions }] };
  const routing = { dataPlane: cluster.dataPlane, view: {}, clock: systemClock } as unknown as Routing;
  const { topics } = await listOffsets(routing, request as Parameters<typeof listOffsets>[1], call);
  assert.deepEqual(
    topics?.[0]?.partitions?.map(({ offset, timestamp }) => `${offset} ${timestamp}`),
    ["1 130", "4 190", "-1 -1", "4 190"],
  );
});
