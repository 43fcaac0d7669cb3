import type { TestContext } from "node:test";
import { QuireError } from "../../src/base/errors.ts";
import type { ReplicaSetId } from "../../src/base/ids.ts";
import { KIB, MIB } from "../../src/base/limits.ts";
import { type Clock, noOpMetrics, silentLogger } from "../../src/base/ports.ts";
import { Scheduler } from "../../src/base/scheduler/scheduler.ts";
import { systemClock, systemRandom } from "../../src/base/system-ports.ts";
import { LocalDataPlane } from "../../src/core/broker/data-plane.ts";
import { GroupCoordinator } from "../../src/core/broker/groups/group-coordinator.ts";
import type { ClusterAdmin, TopicChange, TopicPartition, TopicRequest } from "../../src/core/cluster/view.ts";
import type { LocalBroker } from "../../src/server/routing/routing.ts";
import { FakeGroupsView } from "./fake-groups-view.ts";
import { leadershipOf } from "./fake-leadership.ts";
import { FakeReplica } from "./fake-replica.ts";
import { FakeView } from "./fake-view.ts";
import { immediateLane } from "./immediate-lane.ts";
import { noOperationsAdmin } from "./no-operations.ts";
import { noQueues, noQueuesAdmin } from "./no-queues.ts";
import { wallTime } from "./wall-time.ts";

/** Records the calls of a controller. A test sets the answers. */
export class FakeAdmin implements ClusterAdmin {
  readonly calls: unknown[][] = [];
  /** Returns the result of a call, or throws its refusal. */
  answer: (...call: unknown[]) => unknown = () => undefined;

  async createTopic(request: TopicRequest) {
    return this.#called("createTopic", request) as Awaited<ReturnType<ClusterAdmin["createTopic"]>>;
  }
  async updateTopic(name: string, change: TopicChange) {
    return this.#called("updateTopic", name, change) as Awaited<ReturnType<ClusterAdmin["updateTopic"]>>;
  }
  async deleteTopic(name: string): Promise<void> {
    await this.#called("deleteTopic", name);
  }
  async transferLeader(at: TopicPartition, to: number): Promise<void> {
    await this.#called("transferLeader", at, to);
  }
  async registerBroker(): Promise<never> {
    throw new Error("brokers register at the controller, not through routing");
  }
  async raiseFeatureLevel() {
    return this.#called("raiseFeatureLevel") as Awaited<ReturnType<ClusterAdmin["raiseFeatureLevel"]>>;
  }
  async reserveProducerIds(count: number) {
    return this.#called("reserveProducerIds", count) as Awaited<ReturnType<ClusterAdmin["reserveProducerIds"]>>;
  }
  async initProducer(name: string) {
    return this.#called("initProducer", name) as Awaited<ReturnType<ClusterAdmin["initProducer"]>>;
  }

  #called(...call: unknown[]): unknown {
    this.calls.push(call);
    return this.answer(...call);
  }
}

export interface LocalBrokerOptions {
  readonly nodeId?: number;
  readonly inflightBytesMax?: number;
  readonly clock?: Clock;
}

/**
 * One broker without a network: the real data plane and group coordinator, over fake replicas and a fake cluster view.
 */
export function createLocalBroker(
  context: TestContext,
  { nodeId = 1, inflightBytesMax = 8 * MIB, clock = systemClock }: LocalBrokerOptions = {},
) {
  const view = new FakeView(nodeId);
  const groups = new FakeGroupsView();
  const replicas = new Map<ReplicaSetId, FakeReplica>();
  const time = wallTime(clock);
  const scheduler = new Scheduler(clock);
  const dataPlane = new LocalDataPlane({
    scheduler,
    ...noQueues,
    view,
    replicaOf: (id) => replicas.get(id),
    clock,
    time,
    hasRoom: () => true,
    hasRoomAt: () => true,
    recordBytesMax: 64 * KIB,
    batchBytesMax: 2 * MIB,
    inflightBytesMax,
    fetchWaitersMax: 100,
    producerEpoch: () => undefined,
    groups,
    metrics: noOpMetrics,
    settings: { producers: { perPartitionMax: 1_000, expireMs: 60_000 } },
  });
  const coordinator = new GroupCoordinator({
    lane: immediateLane,
    view,
    groups,
    admin: groups,
    clock,
    time,
    logger: silentLogger,
    metrics: noOpMetrics,
    findReadable: async (_, children) => children,
  });
  context.after(async () => {
    dataPlane.close();
    await coordinator.close();
  });
  /** Makes this broker the leader of a partition. */
  const lead = (topic: string, partition: number): FakeReplica => {
    const at = { topic, partition };
    const info = view.partition(at);
    if (info === undefined) throw new Error("no such partition");
    const replica = new FakeReplica(info.replicaSetId);
    replicas.set(info.replicaSetId, replica);
    view.setLeader(at, nodeId, 3);
    return replica;
  };
  const leadership = leadershipOf();
  const controllerLeadership = () => {
    if (view.controller !== view.self) throw new QuireError("NOT_LEADER", "this broker is not the controller");
    return leadership;
  };
  const newestGroupVersion = async (name: string) => {
    controllerLeadership();
    return await groups.newestGroupVersion(name);
  };
  const broker = {
    view,
    admin: new FakeAdmin(),
    dataPlane,
    groups,
    groupsAdmin: groups,
    queues: dataPlane.queues,
    transactions: dataPlane.transactions,
    queuesAdmin: { ...noQueuesAdmin, controllerLeadership, confirmController: async () => void controllerLeadership() },
    accessAdmin: view.access,
    operationsAdmin: { ...noOperationsAdmin, newestGroupVersion },
    coordinator,
    clock,
    scheduler,
    time,
    random: systemRandom,
  };
  return { ...(broker satisfies LocalBroker), replicas, lead };
}
