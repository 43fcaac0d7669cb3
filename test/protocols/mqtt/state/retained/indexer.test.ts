import assert from "node:assert/strict";
import { test } from "node:test";
import { gzipSync } from "node:zlib";
import { QuireError } from "../../../../../src/base/errors.ts";
import { EntryKind } from "../../../../../src/base/records/entry-kind.ts";
import { BodyFormat } from "../../../../../src/base/records/frame.ts";
import { Compression, plainHeader } from "../../../../../src/base/records/record-batch.ts";
import { recordCodec } from "../../../../../src/node/record-codec.ts";
import { Indexer, type IndexerOptions } from "../../../../../src/protocols/mqtt/state/retained/indexer.ts";
import { messageOfValue } from "../../../../../src/protocols/mqtt/state/retained/retained-entry.ts";
import { retainedLimits } from "../../../../../src/protocols/mqtt/state/retained/retained-limits.ts";
import { RetainedStore } from "../../../../../src/protocols/mqtt/state/retained/retained-store.ts";
import { AT, CompactedCluster } from "../../../../core/broker/compaction/compacted-cluster.ts";
import { kafkaBatch, kafkaRecord } from "../../../../support/kafka-records.ts";

const TRUE = Buffer.from("true");
const recordOf = (name: string, payload = "1"): Buffer =>
  recordCodec.encode({
    key: Buffer.from(name),
    value: Buffer.from(payload),
    headers: [{ key: "mqtt-retain", value: TRUE }],
    timestampDeltaMs: 0,
  });
const batchOf = (body: Buffer, change = {}) => ({
  kind: EntryKind.records,
  body,
  batch: { ...plainHeader(body, { recordCount: 1, baseTimestampMs: 1_000, maxTimestampMs: 1_000 }), ...change },
});

/** Lets a new indexer catch up, and returns the names in the stored values. */
async function indexedNames({ dataPlane, leader }: CompactedCluster, options: Partial<IndexerOptions> = {}) {
  const dropped = (): void => assert.fail("nothing is dropped");
  const store = new RetainedStore({
    local: dataPlane.services,
    at: AT,
    replica: leader,
    dropped() {},
    onStoring() {},
    homeVersion: () => 0,
  });
  await new Indexer(store, {
    firstOffset: () => 0,
    admits: () => true,
    catchUp: async () => {},
    dropped,
    ...options,
  }).reach();
  return (await store.read([...store.state.table.from("")])).map(
    ({ value }) => messageOfValue(recordCodec, value, 0)?.name,
  );
}

test("compressed batches and Kafka batches count, and a damaged batch stops nothing", async () => {
  const cluster = await CompactedCluster.start();
  const gzip = { compression: Compression.gzip, uncompressedBytes: recordOf("quire").length };
  await cluster.propose(batchOf(recordOf("wrong"), gzip));
  await cluster.propose(batchOf(gzipSync(recordOf("quire")), gzip));
  for (const packing of ["gzip", "none"] as const) {
    const body = kafkaBatch(
      [{ ...kafkaRecord(`kafka/${packing}`, "1"), headers: [{ key: Buffer.from("mqtt-retain"), value: TRUE }] }],
      { packing },
    );
    await cluster.propose({ ...batchOf(body), bodyFormat: BodyFormat.kafkaBatch });
  }
  const drops: string[] = [];
  const names = await indexedNames(cluster, { dropped: (reason, count) => drops.push(`${count} ${reason}`) });
  assert.deepEqual([names, drops], [["kafka/gzip", "kafka/none", "quire"], ["1 foreign_record"]]);
});

test("a name is refused only by the newest mappings", async () => {
  const cluster = await CompactedCluster.start();
  for (const name of ["forged", "new"]) await cluster.propose(batchOf(recordOf(name)));
  const mapped = new Set<string>();
  assert.deepEqual(
    await indexedNames(cluster, {
      admits: ({ name }) => mapped.has(name),
      catchUp: async () => void mapped.add("new"),
    }),
    ["new"],
  );
});

test("if one entry of a write is refused, the next leader examines its records again", async () => {
  const cluster = await CompactedCluster.start();
  for (const name of ["a", "b", "c"])
    await cluster.propose(batchOf(recordOf(name, "x".repeat(retainedLimits.entryBytes))));
  const propose = cluster.leader.propose.bind(cluster.leader);
  let proposals = 0;
  cluster.leader.propose = (proposal, done) =>
    ++proposals === 2 ? done(new QuireError("THROTTLED", "too many entries wait")) : propose(proposal, done);
  await assert.rejects(indexedNames(cluster), { reason: "NOT_READY" });
  await cluster.replaceLeader();
  assert.deepEqual(await indexedNames(cluster), ["a", "b", "c"]);
});
