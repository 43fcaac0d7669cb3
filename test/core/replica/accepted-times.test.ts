import assert from "node:assert/strict";
import { test } from "node:test";
import { indexPlus } from "../../../src/base/ids.ts";
import { timing } from "../../../src/base/limits.ts";
import type { Frame } from "../../../src/base/records/frame.ts";
import { frameBytes, writeFrame } from "../../../src/base/records/frame-codec.ts";
import type { LocalReplica } from "../../../src/core/replica/replica.ts";
import { batchOf, proposeTo, ReplicaCluster } from "./replica-cluster.ts";

async function startCluster(): Promise<{ cluster: ReplicaCluster; leader: LocalReplica }> {
  const cluster = new ReplicaCluster(3, { w: 2, r: 2 });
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

test("every entry is a frame of version 2, dated when the leader appended it", async () => {
  const { cluster, leader } = await startCluster();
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
