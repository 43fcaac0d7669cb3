import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeId, replicaId } from "../../../../../src/base/ids.ts";
import type { Scheduler } from "../../../../../src/base/scheduler/scheduler.ts";
import { systemRandom } from "../../../../../src/base/system-ports.ts";
import { takeJobs } from "../../../../../src/core/broker/queues/take-jobs.ts";
import { Queues } from "../../../../../src/core/cluster/metadata/queues.ts";
import type { PartitionInfo } from "../../../../../src/core/cluster/view.ts";
import { settle } from "../../../../support/fake-clock.ts";
import { FakeReplica } from "../../../../support/fake-replica.ts";
import { immediateLane, stalledWhile } from "../../../../support/immediate-lane.ts";
import { AT, fixture } from "../../fixture.ts";
import { withGroup } from "../with-group.ts";

test("the partition of a deleted topic does not take the group of a new topic with the same name", async () => {
  let queues = withGroup(1);
  const { dataPlane, view, replica: former, replicas } = fixture({ queues: () => queues });
  former.commitsAtOnce = false;
  view.changed();
  await settle();
  view.removeTopic(AT.topic);
  const { replicaSetId } = view.addTopic(AT.topic).assignments[0] as PartitionInfo;
  replicas.set(replicaSetId, new FakeReplica(replicaSetId));
  queues = withGroup(2);
  view.changed();
  await settle();
  former.commitsAtOnce = true;
  former.commitAll();
  await settle();
  former.stepDown(null);
  assert.equal(dataPlane.queues.dispatcher(2, 0).partition.replica.replicaSetId, replicaSetId);
});

test("a new batch leaves the cache as soon as its last job is handed out", async () => {
  const queues = withGroup(1);
  const { dataPlane, view, replica } = fixture({ queues: () => queues });
  view.changed();
  await settle();
  replica.add(["a", "b"]);
  await settle();
  const takeOne = () => takeJobs(dataPlane.queues.queue(1), { countMax: 1, leaseMs: 10_000 }, systemRandom);
  assert.deepEqual((await takeOne())[0]?.offsets, [0]);
  assert.ok(dataPlane.queues.cacheBytes > 0);
  assert.deepEqual((await takeOne())[0]?.offsets, [1]);
  assert.equal(dataPlane.queues.cacheBytes, 0);
});

for (const [disks, option] of [
  ["the leader's disk is", "hasRoom"],
  ["the followers' disks are", "hasRoomAt"],
] as const) {
  test(`a schedule waits while ${disks} full, and then appends its occurrence`, async () => {
    const queues = new Queues();
    let hasRoom = false;
    const { view, replica, clock } = fixture({ queues: () => queues, [option]: () => hasRoom });
    const voters = [1, 2, 3].map((broker) => ({ replicaId: replicaId(broker), nodeId: nodeId(broker) }));
    replica.configuration = { voters, learners: [], w: 2, r: 2 };
    const recurrence = { cron: "", timeZone: "", everyMs: 5_000, sinceMs: clock.wallMs() };
    const schedule = { ...AT, ...recurrence, id: 1, name: "ping", record: { headers: [] }, priority: 0, tenant: "" };
    queues.restore({ queues: { nextId: 2, version: 1, groups: [], schedules: [schedule] } });
    view.changed();
    await settle();
    clock.advance(6_000);
    await settle();
    assert.equal(replica.highWatermark, 0);
    hasRoom = true;
    clock.advance(1_000);
    await settle();
    assert.equal(replica.highWatermark, 1);
  });
}

test("a deleted schedule appends nothing more while background work waits", async () => {
  let queues = new Queues();
  let isBusy = false;
  const background = stalledWhile(() => isBusy);
  const scheduler = { replication: immediateLane, background: () => background, of: () => immediateLane };
  const { view, replica, clock } = fixture({ queues: () => queues, scheduler: scheduler as unknown as Scheduler });
  const recurrence = { cron: "", timeZone: "", everyMs: 5_000, sinceMs: clock.wallMs() };
  const schedule = { ...AT, ...recurrence, id: 1, name: "ping", record: { headers: [] }, priority: 0, tenant: "" };
  queues.restore({ queues: { nextId: 2, version: 1, groups: [], schedules: [schedule] } });
  view.changed();
  await settle();
  clock.advance(6_000);
  await settle();
  assert.equal(replica.highWatermark, 1);

  isBusy = true;
  queues = new Queues();
  queues.restore({ queues: { nextId: 2, version: 2, groups: [], schedules: [] } });
  view.changed();
  await settle();
  clock.advance(6_000);
  await settle();
  assert.equal(replica.highWatermark, 1);
});
