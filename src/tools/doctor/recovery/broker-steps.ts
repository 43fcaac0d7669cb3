/**
 * The part of a plan that one survivor carries out. It is saved in the broker's database first, so that an interrupted
 * recovery needs nothing else.
 */
import { assert } from "../../../base/assert.ts";
import { METADATA_REPLICA_SET, type NodeId, type Term, term } from "../../../base/ids.ts";
import type { TransactionId } from "../../../base/transaction-id.ts";
import type { ClusterMembership } from "../../../core/cluster/formation/cluster-membership.ts";
import type { Configuration, LogPosition, SnapshotMeta } from "../../../core/consensus/types.ts";
import type { ReplicaRecord } from "../../../core/storage/replica-store.ts";
import type { PendingRecovery } from "../../../node/pending-recovery.ts";
import { codeOf, type RecoveryPlan } from "./plan-recovery.ts";
import { newestEpochs, skippedEpochs } from "./skipped-epochs.ts";

/** A replica that becomes the only voter of its set, through a configuration entry in `term` after the entry `last`. */
export interface ForcedReplica extends ReplicaRecord {
  readonly last: LogPosition;
  readonly term: Term;
  readonly configuration: Configuration;
  /** See `skippedEpochs`. Absent in the steps that an earlier release has saved. */
  readonly skipped?: readonly TransactionId[];
}

export interface BrokerSteps extends PendingRecovery {
  readonly membership: ClusterMembership;
  readonly forced: readonly ForcedReplica[];
  /** The replicas that the recovered cluster does not use. Their logs are moved to another folder. */
  readonly unused: readonly ReplicaRecord[];
  readonly metadata: SnapshotMeta & { readonly state: string };
}

export function stepsOf(plan: RecoveryPlan, self: NodeId): BrokerSteps {
  const { founding, metadataStart, after, lost } = plan;
  const own = plan.surveys.find(({ broker }) => broker.nodeId === self);
  assert(own !== undefined, "a plan contains the survey of each broker that follows it");
  const newest = newestEpochs(plan.partitions.flatMap(({ source }) => source?.facts ?? []));
  const forced = plan.partitions.flatMap(({ action, source, nextTerm }): ForcedReplica[] => {
    if (action === "unchanged" || source?.nodeId !== self) return [];
    const { replicaSetId, replicaId, log } = source;
    const configuration = {
      voters: [{ replicaId, nodeId: self }],
      w: 1,
      r: 1,
      learners: [],
      basis: metadataStart.index,
    };
    return [
      {
        replicaSetId,
        replicaId,
        last: log.last,
        term: term(nextTerm),
        configuration,
        skipped: skippedEpochs(source.facts, newest),
      },
    ];
  });
  const isUnused = ({ replicaSetId, replicaId }: ReplicaRecord): boolean =>
    replicaSetId !== METADATA_REPLICA_SET &&
    !plan.before.isDeleted(replicaSetId) &&
    after.targetOf(replicaSetId)?.voters.some((voter) => voter.replicaId === replicaId && voter.nodeId === self) !==
      true;
  return {
    command: `recover --lost ${lost.join(",") || "none"} --confirm ${codeOf(founding)}`,
    membership: {
      founding,
      nodeId: self,
      incarnation: own.broker.incarnation,
      metadataReplicaId: own.metadataReplicaId,
    },
    forced,
    unused: own.copies.filter(isUnused).map(({ replicaSetId, replicaId }) => ({ replicaSetId, replicaId })),
    metadata: { ...metadataStart, state: after.snapshot().toString() },
  };
}
