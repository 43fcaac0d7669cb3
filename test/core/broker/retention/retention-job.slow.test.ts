import assert from "node:assert/strict";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { KIB, MIB } from "../../../../src/base/limits.ts";
import { silentLogger } from "../../../../src/base/ports.ts";
import { RetentionJob } from "../../../../src/core/broker/retention/retention-job.ts";
import { SegmentedLog } from "../../../../src/core/storage/segments/segmented-log.ts";
import { startTestCluster } from "../../../../src/testing/start-test-cluster.ts";
import { FakeView } from "../../../support/fake-view.ts";
import { immediateLane } from "../../../support/immediate-lane.ts";
import { ReplicaList } from "../../../support/replica-list.ts";
import { wallTime } from "../../../support/wall-time.ts";
import { CompactedCluster } from "../compaction/compacted-cluster.ts";

const HOUR_MS = 3_600_000;

test("a carried job does not let the log of a partition without new records grow", async (t) => {
  const cluster = await startTestCluster({ seed: 1, brokers: 1 });
  t.after(() => cluster.stop());
  const quire = await cluster.connect();
  const topic = quire.topic<string>("jobs");
  await topic.create({ partitions: 1, settings: { retentionMs: 2 * HOUR_MS, segmentAgeMs: HOUR_MS } });
  let isFailing = true;
  const done: string[] = [];
  const handle = (value: string): void => {
    if (isFailing) throw new Error("not yet");
    done.push(value);
  };
  await topic.work("pollers", handle, { retries: { attempts: 1_000, delayMsMin: HOUR_MS, delayMsMax: HOUR_MS } });
  await topic.send("poll");

  for (let hours = 0; hours < 100; hours++) await cluster.clock.advance(HOUR_MS);
  const logBytes = (await quire.statistics().partitions("jobs"))[0]?.logBytes ?? Number.NaN;
  assert.ok(logBytes < 10 * KIB, `the log has ${logBytes} bytes`);

  cluster.restart(1);
  isFailing = false;
  await cluster.clock.advance(2 * HOUR_MS);
  assert.deepEqual(done, ["poll"]);
});

test("small segments do not pile up behind carried jobs that are too many to copy at each expiry", async (t) => {
  const cluster = await startTestCluster({ seed: 1, brokers: 1 });
  t.after(() => cluster.stop());
  const segments = t.mock.method(SegmentedLog.prototype, "segments").mock;
  const quire = await cluster.connect();
  const topic = quire.topic<string>("jobs");
  await topic.create({ partitions: 1, settings: { retentionMs: 2 * HOUR_MS, segmentAgeMs: HOUR_MS } });
  const done: string[] = [];
  let attempts = 0;
  const handle = (value: string): void => {
    if (value === "poll") throw new Error(`attempt ${++attempts}`);
    done.push(value);
  };
  await topic.work("pollers", handle, { retries: { attempts: 1_000, delayMsMin: HOUR_MS, delayMsMax: HOUR_MS } });
  // The finished records make it worthwhile to carry the delayed ones once.
  const large = Array.from({ length: 36 }, (_, at) => String(at).padEnd(MIB / 2, "x"));
  await topic.sendAll(large, { job: () => ({ delayMs: 300 * HOUR_MS }) });
  await topic.sendAll([...large, ...large]);
  await topic.send("poll");

  let segmentsMax = 0;
  for (let hours = 0; hours < 200; hours++) {
    await cluster.clock.advance(HOUR_MS);
    segmentsMax = Math.max(segmentsMax, ...segments.calls.map(({ result }) => result?.length ?? 0));
    segments.resetCalls();
  }
  assert.ok(attempts > 150, `${attempts} attempts`);
  assert.ok(segmentsMax < 100, `the log had ${segmentsMax} segments`);

  done.length = 0;
  cluster.restart(1);
  await cluster.clock.advance(101 * HOUR_MS);
  assert.ok(isDeepStrictEqual(done.sort(), large.sort()), "each delayed job runs once");
});

test("a broker that is cut off from the controller removes no records, because the settings may have changed", async (t) => {
  const cluster = await startTestCluster({ seed: 1 });
  t.after(() => cluster.stop());
  const quire = await cluster.connect();
  const create = async (name: string, settings: object) => {
    const topic = quire.topic<string>(name);
    await topic.create({
      partitions: 3,
      replicas: 1,
      settings: { retentionMs: HOUR_MS, segmentAgeMs: HOUR_MS, ...settings },
    });
    return topic;
  };
  const [raised, unchanged] = [await create("raised", {}), await create("unchanged", {})];
  const compacted = await create("compacted", { cleanup: "compact", compactionLagMs: HOUR_MS });
  const topics = [raised, compacted, unchanged];
  for (const topic of topics)
    for (const partition of [0, 1, 2])
      for (const value of ["a", "b"]) await topic.send(value, { key: "key", partition });
  const counts = () =>
    Promise.all(
      topics.map(async (topic) => {
        let count = 0;
        for await (const _ of topic.read({ from: "earliest", to: "latest" })) count += 1;
        return count;
      }),
    );

  cluster.partition([3], [1, 2]);
  await cluster.clock.advance("1 minute");
  await raised.update({ settings: { retentionMs: 100 * HOUR_MS } });
  await compacted.update({ settings: { cleanup: "delete", retentionMs: 100 * HOUR_MS } });
  await cluster.clock.advance(3 * HOUR_MS);
  cluster.heal();
  await cluster.clock.advance(2 * HOUR_MS);

  assert.deepEqual(await counts(), [6, 6, 0]);
});

test("retention that has waited for the disk deletes nothing in a new topic of the same name", async (t) => {
  const cluster = await startTestCluster({ seed: 1, brokers: 1 });
  t.after(() => cluster.stop());
  const quire = await cluster.connect();
  const topic = quire.topic<string>("jobs");
  await topic.create({ partitions: 1, settings: { retentionMs: HOUR_MS, segmentAgeMs: HOUR_MS } });
  await topic.send("delayed", { delayMs: 100 * HOUR_MS });
  // The restart empties the cache of batches.
  cluster.restart(1);
  await cluster.clock.advance("1 minute");
  const { read } = SegmentedLog.prototype;
  let finishRead: (() => void) | undefined;
  const slow = t.mock.method(
    SegmentedLog.prototype,
    "read",
    async function (this: SegmentedLog, ...range: Parameters<typeof read>) {
      slow.mock.restore();
      const frames = await read.apply(this, range);
      await new Promise<void>((resolve) => (finishRead = resolve));
      return frames;
    },
  );
  for (let hours = 0; hours < 4; hours++) await cluster.clock.advance(HOUR_MS);
  assert.ok(finishRead !== undefined, "retention reads the delayed record");

  await topic.delete();
  await topic.create({ partitions: 1 });
  await topic.send("new");
  finishRead();
  await cluster.clock.advance("1 second");

  const values: string[] = [];
  for await (const { value } of topic.read({ from: "earliest", to: "latest" })) values.push(value);
  assert.deepEqual(values, ["new"]);
});

test("a segment that is completed while retention waits for another partition keeps its date", async () => {
  const [slow, busy] = [await CompactedCluster.start(), await CompactedCluster.start()];
  const large = `a=${"v".repeat(3 * KIB)}`;
  for (const _ of [1, 2]) await slow.write(large);
  const view = new FakeView(1);
  const topic = view.addTopic("slow");
  Object.assign(topic, { settings: { ...topic.settings, retentionBytes: 1 } });
  const { clock } = busy;
  const job = new RetentionJob({
    ...{ view, clock, time: wallTime(clock), logger: silentLogger, periodMs: HOUR_MS, isMetadataCurrent: () => true },
    ...{ lane: immediateLane, debt: () => 0, isQueue: () => false },
    replicas: new ReplicaList([slow.leader, busy.leader]),
    expire: async () => {
      await busy.wait(60_000);
      for (const _ of [1, 2]) await busy.write(large);
      Object.assign(topic, { settings: { ...topic.settings, retentionBytes: 0 } });
      return slow.leader.logStartOffset;
    },
    completeSegment: async () => undefined,
  });
  job.stop();
  const beganMs = clock.wallMs();
  await job.run();
  const endedMs = busy.leader.log.segments().at(-1)?.endedMs ?? Number.NaN;
  assert.ok(endedMs >= beganMs + 60_000, `the segment ended after ${endedMs - beganMs} ms`);
});
