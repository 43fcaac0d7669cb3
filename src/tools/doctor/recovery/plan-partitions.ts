/** Decides how each partition continues after a recovery. Pure. */
import type { NodeId, ReplicaId, ReplicaSetId } from "../../../base/ids.ts";
import { everyReplica } from "../../../core/cluster/metadata/partition-move.ts";
import type { StoredPartition } from "../../../core/cluster/metadata/partitions.ts";
import type { StoredTopic } from "../../../core/cluster/metadata/topics.ts";
import { membersOf } from "../../../core/consensus/configuration.ts";
import type { Member } from "../../../core/consensus/types.ts";
import { coreSettings } from "../../../server/config/settings.ts";
import { judgeCopies, type Source, type Verdict } from "./judge-copies.ts";
import type { PlacedCopy } from "./survey.ts";

export interface PartitionPlan extends Verdict {
  readonly topic: string;
  readonly partition: StoredPartition;
  /**
   * - `unchanged`: the survivors have a quorum, and their replicas stay as they are.
   * - `forced`: the source becomes the only voter. All other replicas are new, and are filled from it.
   * - `emptied`: no survivor has a usable log, so the partition begins again without records, or with those in the
   *   object store.
   * - `adopted`: like `forced`, for a replica set that the surviving metadata does not know. It becomes a topic of its
   *   own.
   */
  readonly action: "unchanged" | "forced" | "emptied" | "adopted";
  readonly copies: readonly PlacedCopy[];
}

export interface PartitionsSituation {
  readonly survivors: readonly NodeId[];
  readonly copiesOf: (id: ReplicaSetId) => readonly PlacedCopy[];
  readonly newReplicaId: () => ReplicaId;
}

export function planPartition(
  topic: StoredTopic,
  stored: StoredPartition,
  situation: PartitionsSituation,
): PartitionPlan {
  const { move } = stored;
  const partition = withoutMove(topic, stored);
  const { survivors, copiesOf, newReplicaId } = situation;
  const copies = copiesOf(partition.replicaSetId);
  const verdict = judgeCopies(copies, {
    initial: stored.initial,
    members: everyReplica(stored).filter(({ nodeId }) => survivors.includes(nodeId)),
  });
  // A lost log begins again without entries. The store may have more than that.
  const isBlank = topic.settings.tiered !== undefined && !verdict.hasQuorum && verdict.source?.log.last.index === 0;
  const source = isBlank ? undefined : verdict.source;
  const known = { ...verdict, source, topic: topic.name, copies };
  const isMoving = move !== undefined && move.joining.length + move.leaving.length > 0;
  if (source !== undefined && verdict.hasQuorum && !isMoving && isAsAssigned(source, partition, situation))
    return { ...known, action: "unchanged", partition };
  const nodes = partition.replicas.map(({ nodeId }) => nodeId);
  const first: Member =
    source === undefined
      ? { replicaId: newReplicaId(), nodeId: hostOfEmptied(partition, survivors) }
      : memberOf(source);
  const displaced = nodes.includes(first.nodeId)
    ? first.nodeId
    : (nodes.find((node) => !survivors.includes(node)) ?? nodes[0]);
  const replicas = nodes.map((nodeId) => (nodeId === displaced ? first : { replicaId: newReplicaId(), nodeId }));
  if (source !== undefined) return { ...known, action: "forced", partition: { ...partition, replicas } };
  return {
    ...known,
    action: "emptied",
    partition: { ...partition, replicas, initial: { voters: [first], w: 1, r: 1 } },
  };
}

/**
 * Cancels a move, because its brokers may be lost. A change of the number of replicas cannot be cancelled, and begins
 * again.
 */
function withoutMove(topic: StoredTopic, { move, ...partition }: StoredPartition): StoredPartition {
  if (move === undefined || partition.replicas.length === topic.replicas) return partition;
  const { switchedAt: _, ...waiting } = move;
  return { ...partition, move: { ...waiting, joining: [], leaving: [], changedAt: 0 } };
}

/**
 * Whether the metadata and the replica set agree on the replicas of the survivors. If they do not, the metadata may be
 * behind, and the reconciler would create a former replica again, which has forgotten its votes.
 */
function isAsAssigned(
  { log }: Source,
  { replicaSetId, replicas }: StoredPartition,
  { survivors, copiesOf }: PartitionsSituation,
): boolean {
  const onSurvivors = (members: readonly Member[]): string =>
    members
      .filter(({ nodeId }) => survivors.includes(nodeId))
      .map(({ replicaId, nodeId }) => `${replicaId}@${nodeId}`)
      .sort()
      .join();
  const stored = copiesOf(replicaSetId).filter((copy) => replicas.some(({ nodeId }) => nodeId === copy.nodeId));
  return (
    onSurvivors(replicas) === onSurvivors(membersOf(log.configuration)) && onSurvivors(replicas) === onSurvivors(stored)
  );
}

const memberOf = ({ replicaId, nodeId }: Source): Member => ({ replicaId, nodeId });

const hostOfEmptied = ({ replicas, replicaSetId }: StoredPartition, survivors: readonly NodeId[]): NodeId =>
  replicas.find(({ nodeId }) => survivors.includes(nodeId))?.nodeId ??
  (survivors[replicaSetId % survivors.length] as NodeId);

/**
 * Makes a topic of a replica set whose topic was lost with the end of the metadata. Its records would otherwise be
 * deleted. Undefined if it has none.
 */
export function adopt(
  copies: readonly PlacedCopy[],
  { name, topicId }: Pick<StoredTopic, "name" | "topicId">,
): { readonly topic: StoredTopic; readonly plan: PartitionPlan } | undefined {
  const verdict = judgeCopies(copies);
  const { source } = verdict;
  if (source === undefined || source.log.endOffset === 0) return undefined;
  const replicas = [memberOf(source)];
  const partition = {
    partition: 0,
    replicaSetId: source.replicaSetId,
    replicas,
    initial: { voters: replicas, w: 1, r: 1 },
  };
  // The settings are constants, because all survivors must compute the same metadata.
  const kept = {
    retentionMs: 0,
    retentionBytes: 0,
    segmentBytes: coreSettings["topics.segmentBytes"].default,
    segmentAgeMs: coreSettings["topics.segmentAgeMs"].default,
    flush: "batch",
    flushIntervalMs: coreSettings["topics.flushIntervalMs"].default,
    batchBytesMax: coreSettings["produce.batchBytesMax"].default,
  } as const;
  const spec = { name, partitions: 1, replicas: 1, writeQuorum: 1, readQuorum: 1, settings: kept };
  return {
    topic: { ...spec, topicId, createdMs: source.log.lastAcceptedMs, version: 1, assignments: [partition] },
    plan: { ...verdict, topic: name, partition, action: "adopted", copies },
  };
}
