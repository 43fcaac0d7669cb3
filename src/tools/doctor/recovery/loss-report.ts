/** States what a recovery keeps and loses. Pure. */
import { COORDINATOR_TOPIC, coordinatorOf } from "../../../base/topics/coordinator-topic.ts";
import type { PartitionPlan } from "./plan-partitions.ts";
import { codeOf, type RecoveryPlan } from "./plan-recovery.ts";

/**
 * - `none`: the survivors have every record that was acknowledged by a quorum.
 * - `possible`: W or more replicas are lost or damaged, and may have acknowledged records that no survivor has.
 * - `certain`: records are known to have been committed beyond the end of the best log. More may be lost.
 * - `all`: no survivor has a usable log.
 */
export type Loss = "none" | "possible" | "certain" | "all";

export interface PartitionReport {
  readonly topic: string;
  readonly partition: number;
  readonly action: PartitionPlan["action"];
  /** The broker with the most complete log. */
  readonly sourceNodeId: number | undefined;
  /**
   * The records from `keptFrom` up to, but not including, `keptTo` are kept. New records get the offsets from `keptTo`
   * on.
   */
  readonly keptFrom: number;
  readonly keptTo: number;
  /**
   * The records from here to `keptFrom` were only in the store. They are kept unless the lost end of the log has
   * deleted their objects.
   */
  readonly storedFrom?: number;
  readonly loss: Loss;
  /** The records from `keptTo` up to this offset are certainly lost. */
  readonly lostTo: number;
  /** The time of the last entry that is kept, in milliseconds since 1970. Everything that may be lost came later. */
  readonly lastEntryMs: number | undefined;
  readonly damage: string | undefined;
  /** The offsets at which consumer groups continue. */
  readonly groups: readonly { readonly name: string; readonly offset: number }[];
}

export interface LossReport {
  readonly code: string;
  readonly clusterId: string;
  readonly newClusterId: string;
  readonly survivors: readonly number[];
  readonly lost: readonly number[];
  /** False if every replica set elects a leader by itself. */
  readonly isNeeded: boolean;
  readonly metadata: {
    readonly loss: Loss;
    readonly sourceNodeId: number | undefined;
    readonly lastEntryMs: number | undefined;
  };
  readonly partitions: readonly PartitionReport[];
  /** Consumer groups that were created in the lost end of the metadata. Their offsets are deleted. */
  readonly forgottenGroups: readonly string[];
  readonly kafkaOffsetsBeyondEnd: readonly OffsetBeyondEnd[];
  readonly hasQueues: boolean;
  /**
   * The partitions without a log that continue from the object store. Absent if the cluster is not known to use one.
   */
  readonly fromStore?: readonly string[];
  /** Undefined if the cluster has never had transactions. */
  readonly transactions: TransactionsReport | undefined;
}

/** An offset of a Kafka group. Unless it is reset, the group skips the new records from `keptTo` up to it. */
interface OffsetBeyondEnd extends Pick<PartitionReport, "topic" | "partition" | "keptTo"> {
  readonly group: string;
  readonly offset: number;
}

/** The transactions that are open in the surviving logs, by their outcome. */
interface TransactionsReport {
  readonly committed: readonly string[];
  readonly aborted: readonly string[];
  /** These are aborted too, but their coordinator may have lost their commit, or a partition their marker. */
  readonly abortedInDoubt: readonly string[];
}

export function lossReport(plan: RecoveryPlan): LossReport {
  const { before, metadataVerdict: verdict, partitions } = plan;
  const { groups, queues } = before.sections;
  const newGroups = partitions
    .flatMap(({ source }) => source?.facts?.groups ?? [])
    .filter(({ generation }) => generation > groups.newestGeneration);
  const { claim, seeds } = plan.after.sections.store;
  const fromStore = partitions.flatMap(({ topic, partition }) =>
    seeds.get(partition.replicaSetId) === null ? `${topic}/${partition.partition}` : [],
  );
  const usesStore =
    claim !== undefined ||
    fromStore.length > 0 ||
    partitions.some(({ source }) => source?.log.localStartOffset !== undefined);
  return {
    code: codeOf(plan.founding),
    clusterId: before.founding.clusterId,
    newClusterId: plan.founding.clusterId,
    survivors: plan.surveys.map(({ broker }) => broker.nodeId),
    lost: plan.lost,
    isNeeded: verdict.isHalted || partitions.some(({ isHalted }) => isHalted),
    metadata: {
      loss: verdict.source === undefined ? "all" : verdict.isComplete ? "none" : "possible",
      sourceNodeId: verdict.source?.nodeId,
      lastEntryMs: verdict.source?.log.lastAcceptedMs || undefined,
    },
    partitions: partitions.map((partition) => partitionReport(partition, (name) => groups.all.has(name))),
    forgottenGroups: [...new Set(newGroups.map(({ name }) => name))].filter((name) => !groups.all.has(name)),
    kafkaOffsetsBeyondEnd: kafkaOffsetsBeyondEnd(partitions),
    hasQueues: queues.groups().length > 0,
    ...(usesStore && { fromStore }),
    transactions: transactionsReport(partitions),
  };
}

function partitionReport(plan: PartitionPlan, isKnownGroup: (name: string) => boolean): PartitionReport {
  const { topic, partition, action, source, isComplete, committedOffset, copies } = plan;
  const keptTo = source?.log.endOffset ?? 0;
  const { startOffset = 0, localStartOffset = 0 } = source?.log ?? {};
  // An adopted partition has another topic id, under which the store has nothing. The lost end of a log may have
  // deleted objects.
  const keptFrom = Math.max(
    startOffset,
    action === "adopted" || !isComplete || committedOffset > keptTo ? localStartOffset : 0,
  );
  return {
    topic,
    partition: partition.partition,
    action,
    sourceNodeId: source?.nodeId,
    keptFrom,
    ...(action !== "adopted" && startOffset < keptFrom && { storedFrom: startOffset }),
    keptTo,
    loss: source === undefined ? "all" : committedOffset > keptTo ? "certain" : isComplete ? "none" : "possible",
    lostTo: Math.max(keptTo, committedOffset),
    lastEntryMs: source?.log.lastAcceptedMs || undefined,
    damage: (source ?? copies[0])?.damage,
    groups: (source?.facts?.groups ?? []).flatMap(({ name, offset }) =>
      offset === undefined || !isKnownGroup(name) ? [] : [{ name, offset }],
    ),
  };
}

function kafkaOffsetsBeyondEnd(partitions: readonly PartitionPlan[]): OffsetBeyondEnd[] {
  const ends = new Map(
    partitions.map(({ topic, partition: { partition, replicaSetId }, source }) => [
      replicaSetId,
      { topic, partition, keptTo: source?.log.endOffset ?? 0 },
    ]),
  );
  const facts = partitions.flatMap(({ source }) => source?.facts ?? []);
  const committing = new Set(facts.flatMap((each) => each.committing));
  const found = new Map<string, OffsetBeyondEnd>();
  for (const { group, transaction, offsets } of facts.flatMap(({ kafkaOffsets = [] }) => kafkaOffsets)) {
    if (transaction !== undefined && !committing.has(transaction)) continue;
    for (const [id, offset] of offsets) {
      const end = ends.get(id);
      if (end !== undefined && offset > end.keptTo) found.set(`${id}/${group}`, { group, ...end, offset });
    }
  }
  return [...found.values()];
}

function transactionsReport(partitions: readonly PartitionPlan[]): TransactionsReport | undefined {
  const coordinators = partitions.filter(({ topic }) => topic === COORDINATOR_TOPIC);
  const open = [...new Set(partitions.flatMap(({ source }) => source?.facts?.openTransactions ?? []))];
  if (coordinators.length === 0 && open.length === 0) return undefined;
  const report: Record<keyof TransactionsReport, string[]> = { committed: [], aborted: [], abortedInDoubt: [] };
  // A coordinator forgets a commit when all markers are written.
  const mayLackMarker = new Set(
    partitions.flatMap(({ source, isComplete }) => (isComplete ? [] : (source?.facts?.openTransactions ?? []))),
  );
  for (const name of open) {
    const coordinator = coordinators[coordinatorOf(Number.parseInt(name, 10)).partition];
    const isCommitted = coordinator?.source?.facts?.committing.includes(name) === true;
    report[
      isCommitted
        ? "committed"
        : coordinator?.isComplete === true && !mayLackMarker.has(name)
          ? "aborted"
          : "abortedInDoubt"
    ].push(name);
  }
  return report;
}
