import assert from "node:assert/strict";
import { test } from "node:test";
import { indexPlus, type NodeId, nodeId } from "../../../src/base/ids.ts";
import { timing } from "../../../src/base/limits.ts";
import type { Frame } from "../../../src/base/records/frame.ts";
import { frameBytes, writeFrame } from "../../../src/base/records/frame-codec.ts";
import type { LocalReplica } from "../../../src/core/replica/replica.ts";
import { batchOf, proposeTo, ReplicaCluster } from "./replica-cluster.ts";

async function clusterAt(
  featureLevelOf: (broker: NodeId) => number,
): Promise<{ cluster: ReplicaCluster; leader: LocalReplica }> {
  const cluster = new ReplicaCluster(3, { w: 2, r: 2 });
  cluster.featureLevelOf = featureLevelOf;
  for (let id = 1; id <= 3; id++) await cluster.start(id);
  return { cluster, leader: await cluster.leader() };
}

async function framesOf({ log }: LocalReplica): Promise<readonly Frame[]> {
  const frames = await log.read(indexPlus(log.logStart.index, 1), log.lastIndex, 1_000_000);
  assert.equal(frames.at(-1)?.index, log.lastIndex);
  return frames;
}

function bytesOf(frames: readonly Frame[]): Buffer {
  return Buffer.concat(
    frames.map((frame) => {
      const bytes = Buffer.alloc(frameBytes(frame));
      writeFrame(bytes, 0, frame);
      return bytes;
    }),
  );
}

/** The frames of the leader's log, after every replica has the same bytes. */
async function sharedFrames(cluster: ReplicaCluster, leader: LocalReplica): Promise<readonly Frame[]> {
  await cluster.until("all replicas have all entries", () =>
    cluster
      .replicas()
      .every(
        ({ log, appliedIndex }) => log.lastIndex === leader.log.lastIndex && appliedIndex === leader.log.lastIndex,
      ),
  );
  const frames = await framesOf(leader);
  for (const replica of cluster.replicas())
    assert.deepEqual(bytesOf(await framesOf(replica)), bytesOf(frames), `replica ${replica.replicaId}`);
  return frames;
}

const versionsOf = (frames: readonly Frame[]): number[] => frames.map(({ version }) => version);

test("at feature level 1 every entry is a frame of version 1", async () => {
  const { cluster, leader } = await clusterAt(() => 1);
  for (const text of ["a", "b"]) await proposeTo(leader, batchOf(text));
  const frames = await sharedFrames(cluster, leader);
  assert.deepEqual(versionsOf(frames), [1, 1, 1]);
  assert.ok(frames.every(({ acceptedTimeMs }) => acceptedTimeMs === 0));
});

test("at feature level 2 every entry is a frame of version 2, dated when the leader appended it", async () => {
  const { cluster, leader } = await clusterAt(() => 2);
  const proposedMs: number[] = [];
  for (const text of ["a", "b"]) {
    cluster.clock.advance(timing.tickMs);
    proposedMs.push(cluster.clock.wallMs());
    await proposeTo(leader, batchOf(text));
  }
  const frames = await sharedFrames(cluster, leader);
  assert.ok(versionsOf(frames).every((version) => version === 2));
  assert.deepEqual(
    frames.filter(({ batch }) => batch.recordCount > 0).map(({ acceptedTimeMs }) => acceptedTimeMs),
    proposedMs,
  );
});

test("a raise of the feature level changes no entry that is in a log already, in flight or not", async () => {
  let featureLevel = 1;
  const { cluster, leader } = await clusterAt(() => featureLevel);
  const outcomes = [];
  for (let count = 0; count < 40; count++) {
    if (count === 20) featureLevel = 2;
    outcomes.push(proposeTo(leader, batchOf(`record ${count}`, 2)));
  }
  const offsets = (await Promise.all(outcomes)).map(({ baseOffset }) => baseOffset);
  assert.deepEqual(
    offsets,
    outcomes.map((_, at) => 2 * at),
  );
  const versions = versionsOf(await sharedFrames(cluster, leader));
  assert.deepEqual(versions, [...Array(21).fill(1), ...Array(20).fill(2)]);
});

test("followers store frames of a version that they would not choose themselves", async () => {
  const { cluster, leader: first } = await clusterAt((broker) => (broker === nodeId(1) ? 2 : 1));
  await proposeTo(first, batchOf("a"));
  cluster.kill(first.replicaId);
  const second = await cluster.leader();
  await proposeTo(second, batchOf("b"));
  const back = await cluster.start(first.replicaId);
  await cluster.until("the former leader is back", () => back.highWatermark === 2);
  const versions = versionsOf(await sharedFrames(cluster, second));
  assert.equal(first.replicaId, 1);
  assert.deepEqual(versions, [2, 2, 1, 1]);
});
