import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";
import type { QuireError, Topic } from "../../src/client/index.ts";
import { InProcessCluster } from "../support/in-process-cluster.ts";
import { makeLeader } from "./make-leader.ts";
import { SpawnedBroker } from "./spawned-broker.ts";
import { until } from "./test-cluster.ts";

const MIB = 1024 * 1024;
const RECORD_BYTES = 64 * 1024;
const SEGMENT_BYTES = MIB;
const KEPT_BYTES = 2 * MIB;
/** The kept bytes, the segment in which they begin, and the one that is being written. */
const DISK_BYTES_MAX = KEPT_BYTES + 2 * SEGMENT_BYTES + 4 * RECORD_BYTES;

/**
 * Returns the segments of the topic's partition on a broker: all except those of the cluster metadata, which is replica
 * set 0.
 */
function onDisk(cluster: InProcessCluster, nodeId: number): { bytes: number; files: string[] } {
  const logs = path.join(cluster.dataFolder(nodeId), "logs");
  const files = fs
    .readdirSync(logs, { recursive: true, encoding: "utf8" })
    .filter((name) => !name.startsWith("0-") && /\.log$/.test(name));
  return {
    files,
    bytes: files.reduce(
      (sum, name) => sum + (fs.statSync(path.join(logs, name), { throwIfNoEntry: false })?.size ?? 0),
      0,
    ),
  };
}

/** Whether a broker has some of the partition's segments, and none that retention should have deleted. */
function hasOnlyKept(cluster: InProcessCluster, nodeId: number): boolean {
  const { files, bytes } = onDisk(cluster, nodeId);
  return files.length > 0 && bytes <= DISK_BYTES_MAX;
}

/** Returns a record that starts with its number. */
const recordOf = (number: number): Uint8Array => {
  const bytes = Buffer.alloc(RECORD_BYTES, number % 251);
  bytes.writeUInt32BE(number);
  return bytes;
};

/** Sends the records from `from` up to, but not including, `to`. The number of a record is its offset. */
async function fill(topic: Topic<Uint8Array>, from: number, to: number): Promise<void> {
  for (let number = from; number < to; number++) assert.equal((await topic.send(recordOf(number))).offset, number);
}

const earliest = async (topic: Topic<Uint8Array>): Promise<number> => (await topic.offsets("earliest")).get(0) ?? -1;

/** Waits until the retention job has deleted all old segments. Returns the first kept offset. */
async function untilRetained(topic: Topic<Uint8Array>, end: number): Promise<number> {
  let first = 0;
  const kept = (): number => (end - first) * RECORD_BYTES;
  await until("old records are deleted", async () => {
    first = await earliest(topic);
    return kept() < KEPT_BYTES + SEGMENT_BYTES - 2 * RECORD_BYTES;
  });
  assert.ok(kept() >= KEPT_BYTES - RECORD_BYTES, `only ${kept()} bytes are kept`);
  return first;
}

/** Compares all kept records with those that were sent. Returns the first offset. */
async function checkKept(topic: Topic<Uint8Array>, end: number): Promise<number> {
  const first = await earliest(topic);
  let next = first;
  for await (const { offset, valueBytes } of topic.read({ from: { offset: first }, to: "latest" })) {
    assert.equal(offset, next);
    assert.ok(Buffer.from(recordOf(next)).equals(valueBytes ?? Buffer.alloc(0)), `record ${next} is unchanged`);
    next += 1;
  }
  assert.equal(next, end);
  return first;
}

test("retention deletes old segments on all disks, readers of them get an error, and a broker that was down catches up", async () => {
  await using cluster = await InProcessCluster.start({ flags: ["--retention-check-ms", "200ms"] });
  const absent = 3;
  await using killed = await SpawnedBroker.replace(cluster, absent);
  const quire = await cluster.connect({ deliveryTimeoutMs: 30_000 });
  const topic = quire.topic<Uint8Array>("short-lived");
  await topic.create({ replicas: 3, settings: { segmentBytes: SEGMENT_BYTES, retentionBytes: KEPT_BYTES } });
  await fill(topic, 0, 100);
  const first = await untilRetained(topic, 100);
  await until("old segments are deleted on all disks", () => [1, 2, 3].every((nodeId) => hasOnlyKept(cluster, nodeId)));
  assert.equal(await checkKept(topic, 100), first);
  await assert.rejects(
    async () => {
      for await (const _ of topic.read({ from: { offset: first - 1 } })) assert.fail("a deleted record was read");
    },
    (error: QuireError) => {
      assert.deepEqual(
        [error.reason, Number(error.details["earliest"]), Number(error.details["latest"])],
        ["OFFSET_OUT_OF_RANGE", first, 100],
      );
      return true;
    },
  );

  await makeLeader(topic, 0, 1);
  await killed.kill();
  const had = onDisk(cluster, absent).files;
  await fill(topic, 100, 220);
  assert.ok((await untilRetained(topic, 220)) > 110, "the other brokers have deleted all records of the absent broker");
  await killed.start();
  await cluster.untilComplete();
  const replaced = (): boolean => onDisk(cluster, absent).files.every((name) => !had.includes(name));
  await until("the absent broker has replaced all its segments", () => replaced() && hasOnlyKept(cluster, absent));

  // The broker has all kept records and the state of the log, so it can lead with one other replica.
  await makeLeader(topic, 0, absent);
  await cluster.broker(1).stop();
  await fill(topic, 220, 225);
  assert.ok((await checkKept(topic, 225)) > 110);
});
