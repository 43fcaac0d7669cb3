/** Decides where the replicas and the vote of absent brokers go. The functions are pure. */
import type { NodeId, ReplicaSetId } from "../../../base/ids.ts";
import { type Sliced, visitEach } from "../../../base/scheduler/sliced.ts";
import { allTopics } from "../all-topics.ts";
import { countMachines, countRacks } from "../failure-domains.ts";
import { finalBrokers, isRebuilding } from "../metadata/partition-move.ts";
import type { RebuildTarget } from "../metadata/rebuilds.ts";
import { planVoters, type VoterCandidate } from "../metadata-voters.ts";
import { BrokerChooser, type ChooserView, racksOf } from "../moves/choose-brokers.ts";
import { type Sizes, withBrokers } from "../moves/plan-evacuation.ts";
import { hasStalledMove } from "../moves/stalled-move.ts";
import type { BrokerInfo, ClusterView, PartitionInfo, TopicInfo } from "../view.ts";

export type StrandedReason = "no-quorum" | "no-machine" | "no-rack" | "no-room" | "pinned" | "other-moves";

export interface RebuildInput {
  readonly view: ChooserView & Pick<ClusterView, "leader">;
  readonly absent: ReadonlySet<NodeId>;
  readonly pinned: ReadonlySet<ReplicaSetId>;
  /** Whether a broker's disk is healthy and has room for records. */
  readonly hasRoom: (broker: NodeId) => boolean;
  /** The brokers that have long been unable to take records. Only a move to one of these gets another target. */
  readonly failedReceivers: ReadonlySet<NodeId>;
  /** Without sizes, every replica fits. */
  readonly sizes?: Sizes | undefined;
}

export interface RebuildPlan {
  readonly targets: readonly RebuildTarget[];
  /** The number of partitions that get no move, by absent broker and reason. */
  readonly stranded: ReadonlyMap<NodeId, ReadonlyMap<StrandedReason, number>>;
}

/**
 * Plans the moves of a removal of the absent brokers. Nobody reviews this plan, so it leaves out each move for which a
 * removal would need the operator's consent or print a warning.
 */
export function* planRebuild(input: RebuildInput): Sliced<RebuildPlan> {
  const { view, absent, pinned, hasRoom, failedReceivers, sizes } = input;
  const room = new Map(sizes?.brokers.map(({ nodeId, roomBytes }) => [nodeId, roomBytes]));
  const roomOf = (nodeId: NodeId): number => room.get(nodeId) ?? Number.POSITIVE_INFINITY;
  const partitionBytes = new Map<string, number>();
  yield* visitEach(sizes?.partitions ?? [], (at) => partitionBytes.set(`${at.topic}/${at.partition}`, at.bytes));
  const asLeaving = (broker: BrokerInfo): BrokerInfo =>
    absent.has(broker.nodeId) ? { ...broker, state: "leaving" } : broker;
  const assumed = withBrokers(view, view.brokers().map(asLeaving));
  // The size of the partition for which the chooser is asked.
  let bytes = 0;
  const chooser = yield* BrokerChooser.of(assumed, (nodeId) => hasRoom(nodeId) && bytes <= roomOf(nodeId));
  const ignoringDisks = yield* BrokerChooser.of(assumed, () => true);

  function targetOf(topic: TopicInfo, partition: PartitionInfo): readonly NodeId[] | StrandedReason {
    const present = brokersOf(partition);
    if (!hasQuorum(view, topic, partition)) return "no-quorum";
    if (pinned.has(partition.replicaSetId)) return "pinned";
    const isEvacuated = present.some((nodeId) => view.broker(nodeId)?.state === "leaving");
    if (isEvacuated || (partition.move !== undefined && !isRebuilding(partition))) return "other-moves";
    const target = chooser.choose(topic, present, topic.replicas);
    if (target !== undefined && lackOfDomains(view, present, target) === undefined) return target;
    const best = ignoringDisks.choose(topic, present, topic.replicas);
    return best === undefined ? "no-machine" : (lackOfDomains(view, present, best) ?? "no-room");
  }

  const targets: RebuildTarget[] = [];
  const stranded = new Map([...absent].map((nodeId) => [nodeId, new Map<StrandedReason, number>()]));
  for (const topic of allTopics(view)) {
    for (const partition of topic.assignments) {
      yield;
      const present = brokersOf(partition);
      const isStalled = isRebuilding(partition) && hasStalledMove(partition, (id) => !failedReceivers.has(id));
      const missing = (isStalled ? present : finalBrokers(partition)).filter((nodeId) => absent.has(nodeId));
      if (missing.length === 0) continue;
      bytes = partitionBytes.get(`${topic.name}/${partition.partition}`) ?? 0;
      const target = targetOf(topic, partition);
      if (typeof target === "string") {
        for (const counts of missing.flatMap((nodeId) => stranded.get(nodeId) ?? []))
          counts.set(target, (counts.get(target) ?? 0) + 1);
        continue;
      }
      for (const nodeId of target) if (!present.includes(nodeId)) room.set(nodeId, roomOf(nodeId) - bytes);
      targets.push({ replicaSetId: partition.replicaSetId, present, target });
    }
  }
  return { targets, stranded };
}

const brokersOf = ({ replicas }: PartitionInfo): NodeId[] => replicas.map(({ nodeId }) => nodeId);

/** Whether the connected replicas can commit a new configuration: they are W, and have a leader or can elect one. */
function hasQuorum(view: RebuildInput["view"], topic: TopicInfo, partition: PartitionInfo): boolean {
  const { writeQuorum, readQuorum } = topic;
  const connected = partition.replicas.filter(({ nodeId }) => view.isAlive(nodeId)).length;
  return connected >= writeQuorum && (connected >= readQuorum || view.leader(partition.replicaSetId) !== undefined);
}

function lackOfDomains(
  view: ChooserView,
  before: readonly NodeId[],
  after: readonly NodeId[],
): "no-machine" | "no-rack" | undefined {
  const machinesOf = (nodeIds: readonly NodeId[]): number =>
    countMachines(nodeIds.flatMap((nodeId) => view.broker(nodeId) ?? []));
  if (machinesOf(after) < machinesOf(before)) return "no-machine";
  return racksOf(view, after) < racksOf(view, before) ? "no-rack" : undefined;
}

/**
 * Returns voters of the metadata with fewer absent brokers; undefined if there are none, or if they would be on fewer
 * machines or in fewer racks.
 */
export function planRebuiltVoters(
  brokers: readonly VoterCandidate[],
  absent: ReadonlySet<NodeId>,
  founders: number,
): NodeId[] | undefined {
  const voters = planVoters(
    brokers.map((broker) => (absent.has(broker.nodeId) ? { ...broker, isVoting: false } : broker)),
    founders,
  );
  if (voters === undefined) return undefined;
  const before = brokers.filter(({ isChosen }) => isChosen);
  const after = brokers.filter(({ nodeId }) => voters.includes(nodeId));
  const dropsAbsent = before.some(({ nodeId }) => absent.has(nodeId) && !voters.includes(nodeId));
  const keepsDomains = countMachines(after) >= countMachines(before) && countRacks(after) >= countRacks(before);
  return dropsAbsent && keepsDomains ? voters : undefined;
}
