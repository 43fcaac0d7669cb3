import type { ReplicaSetId } from "../../../src/base/ids.ts";
import { MIB } from "../../../src/base/limits.ts";
import { noOpMetrics } from "../../../src/base/ports.ts";
import { Scheduler } from "../../../src/base/scheduler/scheduler.ts";
import { type DataPlaneOptions, LocalDataPlane } from "../../../src/core/broker/data-plane.ts";
import { FakeClock } from "../../support/fake-clock.ts";
import { FakeGroupsView } from "../../support/fake-groups-view.ts";
import { FakeReplica } from "../../support/fake-replica.ts";
import { FakeView } from "../../support/fake-view.ts";
import { noQueues } from "../../support/no-queues.ts";
import { wallTime } from "../../support/wall-time.ts";

export const AT = { topic: "orders", partition: 0 } as const;

/** Broker 1 of three, leading the only partition of `orders`. */
export function fixture(change: Partial<DataPlaneOptions> = {}) {
  const clock = new FakeClock();
  const view = new FakeView(1);
  const topic = view.addTopic("orders");
  const [partition] = topic.assignments;
  if (partition === undefined) throw new Error("the topic has a partition");
  const replica = new FakeReplica(partition.replicaSetId);
  const groups = new FakeGroupsView();
  const replicas = new Map<ReplicaSetId, FakeReplica>([[partition.replicaSetId, replica]]);
  const dataPlane = new LocalDataPlane({
    scheduler: new Scheduler(clock),
    ...noQueues,
    view,
    replicaOf: (id) => replicas.get(id),
    clock,
    time: wallTime(clock),
    hasRoom: () => true,
    hasRoomAt: () => true,
    recordBytesMax: MIB,
    batchBytesMax: 2 * MIB,
    inflightBytesMax: MIB,
    fetchWaitersMax: 2,
    producerEpoch: () => undefined,
    groups,
    metrics: noOpMetrics,
    settings: { producers: { perPartitionMax: 1_000, expireMs: 60_000 } },
    ...change,
  });
  return { clock, view, groups, topic, replica, replicas, dataPlane };
}
