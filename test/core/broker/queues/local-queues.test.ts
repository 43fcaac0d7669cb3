import assert from "node:assert/strict";
import { test } from "node:test";
import { METADATA_REPLICA_SET } from "../../../../src/base/ids.ts";
import { defaultQueueSettings } from "../../../../src/base/queues/queue-settings.ts";
import { Queues } from "../../../../src/core/cluster/metadata/queues.ts";
import type { QueueGroupInfo, ScheduleInfo } from "../../../../src/core/cluster/queue-info.ts";
import { settle } from "../../../support/fake-clock.ts";
import { AT, fixture } from "../fixture.ts";
import { withGroup } from "./with-group.ts";

const TOPICS = 2_500;

const settleLong = async (): Promise<void> => {
  for (let turn = 0; turn < 10; turn++) await settle();
};

/** A broker that has just read its metadata. Its only group is in the last of many topics. */
function withManyTopics() {
  let queues = withGroup(1);
  const counts = { lookups: 0 };
  const { dataPlane, view, replicas } = fixture({
    queues: () => queues,
    replicaOf: (id) => {
      counts.lookups += 1;
      return replicas.get(id);
    },
  });
  view.addTopics(Array.from({ length: TOPICS }, (_, at) => `idle-${at}`));
  counts.lookups = 0;
  view.changed();
  return { queues: dataPlane.queues, view, counts, replace: (next: Queues) => (queues = next) };
}

test("a change of the controller visits no partition", async () => {
  const { view, counts } = withManyTopics();
  await settleLong();
  counts.lookups = 0;
  view.changed({ leaders: [METADATA_REPLICA_SET] });
  await settleLong();
  assert.ok(counts.lookups < 10, `${counts.lookups} lookups`);
});

test("after a snapshot, all groups follow the metadata, and other work runs in between", async () => {
  const { queues, view, counts, replace } = withManyTopics();
  await settleLong();
  assert.equal(queues.all[0]?.info.id, 1);
  replace(withGroup(2));
  counts.lookups = 0;
  view.changed({ all: true });
  assert.ok(counts.lookups < TOPICS, `${counts.lookups} lookups`);
  await settleLong();
  assert.deepEqual(
    queues.all.map(({ info, dispatchers }) => [info.id, dispatchers.size]),
    [[2, 1]],
  );
});

test("a topic that a client uses does not wait for the visit of all topics", async () => {
  const { queues } = withManyTopics();
  const { state } = queues.led(AT);
  queues.queue(1);
  queues.led(AT).writer.flush();
  await Promise.resolve();
  assert.equal(state.newestGroup, 1);
});

test("a leader with old metadata starts its schedules when changes of other topics have made it current", async () => {
  const queues = new Queues();
  const { dataPlane, view, replica, clock } = fixture({ queues: () => queues });
  const recurrence = { cron: "", timeZone: "", everyMs: 5_000, sinceMs: clock.wallMs() };
  const job = { record: { headers: [] }, priority: 0, tenant: "" };
  const schedule: ScheduleInfo = { ...AT, ...recurrence, ...job, id: 2, name: "ping" };
  const settings = defaultQueueSettings("other", "workers");
  const other: QueueGroupInfo = { id: 3, topic: "other", name: "workers", latestPartitions: 0, settings };
  queues.restore({ queues: { nextId: 4, version: 4, groups: [other], schedules: [schedule] } });
  // The former leader had one more change when it ended a deleted schedule.
  await dataPlane.queues.led(AT).writer.write({ kind: "end-schedule", schedule: 1, version: 5 });
  view.changed();
  await settle();
  assert.equal(dataPlane.queues.led(AT).hasSchedules, false);

  queues.commands["delete-queue"]({ kind: "delete-queue", topic: "other", name: "workers" }, {} as never);
  view.changed();
  await settle();
  clock.advance(6_000);
  await settle();

  assert.equal(replica.highWatermark, 1);
});
