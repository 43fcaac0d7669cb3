/** Collects the input of the planner: the placement from the cluster view, and the sizes from the statistics. */

import type { NodeId, ReplicaSetId } from "../../../base/ids.ts";
import type { Lane } from "../../../base/scheduler/scheduler.ts";
import { runSliced, type Sliced } from "../../../base/scheduler/sliced.ts";
import { allTopics } from "../../../core/cluster/all-topics.ts";
import type { BalanceInput, BalancePartition } from "../../../core/cluster/balance/balance-types.ts";
import { type DiskLimits, roomBytesOf } from "../../../core/cluster/balance/disk-limits.ts";
import { brokersPerMachine, machineOf } from "../../../core/cluster/failure-domains.ts";
import { shownLeader } from "../../../core/cluster/shown-leader.ts";
import type { ClusterView } from "../../../core/cluster/view.ts";
import type { PartitionReport } from "../../../core/links/broker-report.ts";
import type { Snapshot, TopicState } from "../snapshot.ts";
import type { Statistics } from "../statistics.ts";

export interface MeasureOptions {
  readonly view: ClusterView;
  readonly statistics: Pick<Statistics, "cluster" | "partitions">;
  readonly diskLimits: DiskLimits;
  readonly lane: Lane;
}

export interface MeasuredCluster extends BalanceInput {
  /** The connected brokers that have not reported. The sizes of the partitions that they lead are guessed. */
  readonly silent: readonly NodeId[];
}

/**
 * Each topic costs a request to its leaders, so only the partitions of the largest topics are measured one by one. The
 * others count with a mean size.
 */
const MEASURED_TOPICS_MAX = 200;
const TOPICS_AT_A_TIME = 8;

type Reports = ReadonlyMap<string, ReadonlyMap<number, PartitionReport>>;

/** @param pinned the partitions that must not change, besides those that move already */
export async function measureCluster(
  options: MeasureOptions,
  pinned: ReadonlySet<ReplicaSetId> = new Set(),
): Promise<MeasuredCluster> {
  const { view, statistics, diskLimits, lane } = options;
  const { snapshot } = await statistics.cluster();
  const incomingBytes = new Map<NodeId, number>();
  const measured = await reportsOfLargest(statistics, snapshot);
  const sizeOf = sizes(snapshot, measured);
  function* list(): Sliced<BalancePartition[]> {
    const partitions: BalancePartition[] = [];
    for (const { name: topic, assignments } of allTopics(view)) {
      for (const { partition, replicaSetId, replicas, move } of assignments) {
        const bytes = sizeOf(topic, partition, shownLeader(view, replicaSetId)?.nodeId);
        const present = replicas.map(({ nodeId }) => nodeId);
        for (const nodeId of move?.target ?? [])
          if (!present.includes(nodeId)) incomingBytes.set(nodeId, (incomingBytes.get(nodeId) ?? 0) + bytes);
        const copyBytes = unstoredBytes(snapshot.topics.get(topic), measured.get(topic)?.get(partition));
        partitions.push({
          topic,
          partition,
          bytes,
          copyBytes,
          replicas: move?.target ?? present,
          isFixed: move !== undefined || pinned.has(replicaSetId),
        });
        yield;
      }
    }
    return partitions;
  }
  const partitions = await runSliced(lane, list());
  const reports = new Map(snapshot.brokers.map(({ info, report }) => [info.nodeId, report]));
  const sharers = brokersPerMachine(view.brokers());
  const brokers = view.brokers().map((broker) => {
    const { nodeId, rack, state } = broker;
    const report = reports.get(nodeId);
    // The brokers of a machine usually share a disk, and each of them reports all of its room.
    const roomBytes =
      report === undefined
        ? 0
        : Math.floor(roomBytesOf(report, diskLimits) / (sharers.get(nodeId) ?? 1)) - (incomingBytes.get(nodeId) ?? 0);
    return {
      nodeId,
      rack,
      machine: machineOf(broker),
      isAvailable: state === undefined && view.isAlive(nodeId),
      roomBytes,
    };
  });
  return {
    brokers,
    partitions,
    silent: brokers.flatMap(({ nodeId }) => (view.isAlive(nodeId) && reports.get(nodeId) === undefined ? nodeId : [])),
  };
}

/**
 * Returns the measured upload lag of a partition, or else the mean of its topic. Undefined if the lag does not show
 * what the store lacks.
 */
function unstoredBytes(state: TopicState | undefined, report: PartitionReport | undefined): number | undefined {
  if (state?.topic.settings.tiered !== true || !state.tier?.storedBytes) return undefined;
  return report?.tier?.lagBytes ?? Math.round(state.tier.lagBytes / state.topic.partitions);
}

async function reportsOfLargest(statistics: MeasureOptions["statistics"], { topics }: Snapshot): Promise<Reports> {
  const largest = [...topics.values()]
    .filter(({ topic }) => topic.partitions > 1)
    .sort((a, b) => b.reportedBytes - a.reportedBytes)
    .slice(0, MEASURED_TOPICS_MAX);
  const reports = new Map<string, ReadonlyMap<number, PartitionReport>>();
  const next = largest.values();
  const work = async (): Promise<void> => {
    for (const { topic } of next)
      reports.set(topic.name, await statistics.partitions({ topic: topic.name, first: 0, count: topic.partitions }));
  };
  await Promise.all(Array.from({ length: TOPICS_AT_A_TIME }, work));
  return reports;
}

/**
 * Returns a function for the size of a partition: the measured one, or else the mean of its topic on its leader, or
 * else the mean of its topic.
 */
function sizes(
  { brokers, topics }: Snapshot,
  reports: Reports,
): (topic: string, partition: number, leader: NodeId | undefined) => number {
  const ofLeaders = new Map(
    brokers.map(({ info, report }) => [info.nodeId, new Map(report?.topics.map((topic) => [topic.topic, topic]))]),
  );
  return (topic, partition, leader) => {
    const measured = reports.get(topic)?.get(partition)?.logBytes;
    if (measured !== undefined) return measured;
    const led = leader === undefined ? undefined : ofLeaders.get(leader)?.get(topic);
    if (led !== undefined && led.leaders > 0) return Math.round(led.ledBytes / led.leaders);
    const state = topics.get(topic);
    return state === undefined ? 0 : Math.round(state.reportedBytes / (state.topic.partitions * state.topic.replicas));
  };
}
