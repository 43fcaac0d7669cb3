/** Reads the membership, the cluster metadata and all replicas in the data folder of a stopped broker. */

import { isKeyId, reservedNumberOf } from "../../base/access/producer-owner.ts";
import { METADATA_REPLICA_SET, type ReplicaSetId } from "../../base/ids.ts";
import { transactionName } from "../../base/transaction-id.ts";
import { GroupOffsetTable } from "../../core/broker/group-offsets/group-offset-table.ts";
import { TransactionalIds } from "../../core/broker/kafka-transactions/transactional-ids.ts";
import type { PartitionState } from "../../core/broker/partition/partition-state.ts";
import { ProducerTable } from "../../core/broker/producers/producer-table.ts";
import { CoordinatorState } from "../../core/broker/transactions/coordinator/coordinator-state.ts";
import {
  CoordinatedOffsets,
  type GroupOffsetList,
} from "../../core/broker/transactions/participant/coordinated-offsets.ts";
import { OpenTransactions } from "../../core/broker/transactions/participant/open-transactions.ts";
import { type ClusterMembership, decodeClusterMembership } from "../../core/cluster/formation/cluster-membership.ts";
import type { MetadataState } from "../../core/cluster/metadata/metadata-state.ts";
import type { Disk } from "../../node/disk.ts";
import { createMetadata, createPartitionState } from "../../node/state-machines.ts";
import { type ReplicaCopy, readReplicaCopy } from "./replica-copy.ts";

/** The parts of a partition's state that refer to the cluster metadata or to other partitions. */
export interface PartitionFacts {
  readonly groups: readonly {
    readonly name: string;
    readonly offset: number | undefined;
    readonly generation: number;
  }[];
  readonly producerIdMax: number;
  /**
   * The newest epoch of each producer that has used more than its first one, and the epochs of its open transactions.
   */
  readonly epochs: readonly (readonly [producerId: number, epoch: number])[];
  readonly openTransactions: readonly string[];
  /** The transactions that this partition has committed as their coordinator, and whose markers may be missing. */
  readonly committing: readonly string[];
  /**
   * The epoch of the next transaction of each Kafka producer that this partition coordinates. Absent in the surveys of
   * earlier releases.
   */
  readonly nextEpochs?: readonly (readonly [producerId: number, epoch: number])[];
  /**
   * The highest replica set that a transaction or an offset of a Kafka group names. Absent in the surveys of earlier
   * releases.
   */
  readonly replicaSetIdMax?: number;
  /** The offsets of the Kafka groups that this partition coordinates. Absent in the surveys of earlier releases. */
  readonly kafkaOffsets?: readonly GroupOffsetList[];
}

export interface Copy extends ReplicaCopy {
  /** Absent for the cluster metadata, and without a usable log. */
  readonly facts?: PartitionFacts;
}

export interface FolderContents {
  readonly membership: ClusterMembership;
  /** The cluster metadata after the last entry of this broker's log. */
  readonly metadata: MetadataState;
  readonly copies: readonly Copy[];
}

/** Returns undefined if the broker does not belong to a cluster yet. `disk` must be a `DiskCopy`. */
export async function readContents(disk: Disk, isDeep: boolean): Promise<FolderContents | undefined> {
  const bytes = await disk.membership.load();
  if (bytes === undefined || bytes.length === 0) return undefined;
  const membership = decodeClusterMembership(bytes);
  const metadata = createMetadata(membership.founding);
  const copies: Copy[] = [];
  for (const record of await disk.folder.store.replicas()) {
    const partition = record.replicaSetId === METADATA_REPLICA_SET ? undefined : createPartitionState();
    const copy = await readReplicaCopy(disk, record, partition ?? metadata, isDeep);
    copies.push(partition === undefined || copy.log === undefined ? copy : { ...copy, facts: factsOf(partition) });
  }
  return { membership, metadata: metadata.state, copies };
}

function factsOf(state: PartitionState): PartitionFacts {
  const producers = [...state.stateOf(ProducerTable).entries()].map(([id, { epoch }]) => [id, epoch] as const);
  const open = [...state.stateOf(OpenTransactions).all.values()];
  const coordinator = state.stateOf(CoordinatorState);
  const kafkaIds = [...state.stateOf(TransactionalIds).all.values()];
  const kafkaTransactions = kafkaIds.flatMap(({ transaction }) => transaction ?? []);
  const kafkaOffsets = state.find(CoordinatedOffsets)?.listOffsets() ?? [];
  const participants = [...coordinator.committing.values(), ...kafkaTransactions].flatMap(
    (transaction) => transaction.participants,
  );
  const ids = [
    ...producers.map(([id]) => id),
    ...open.map(({ producerId }) => producerId),
    ...coordinator.producers.keys(),
  ];
  return {
    groups: [...state.stateOf(GroupOffsetTable).entries()].map(([name, { offset, generation }]) => ({
      name,
      offset,
      generation,
    })),
    producerIdMax: maxOf(ids.map(reservedNumberOf)),
    epochs: [...producers, ...open.map(({ producerId, epoch }) => [producerId, epoch] as const)].filter(
      ([id, epoch]) => epoch > 0 && !isKeyId(id),
    ),
    openTransactions: open.map(transactionName),
    committing: [
      ...coordinator.committing.keys(),
      ...kafkaTransactions.filter(({ isCommitted }) => isCommitted).map(transactionName),
    ],
    nextEpochs: kafkaIds.map(({ producerId, nextEpoch }) => [producerId, nextEpoch]),
    replicaSetIdMax: maxOf([...participants, ...kafkaOffsets.flatMap(({ offsets }) => offsets.map(([id]) => id))]),
    kafkaOffsets,
  };
}

/**
 * Returns the highest number, or 0. `Math.max` cannot take as many arguments as a cluster has replicas or producers.
 */
export const maxOf = (numbers: readonly number[]): number => numbers.reduce((max, number) => Math.max(max, number), 0);

/** Returns the name by which an operator knows a replica set. */
export function replicaSetName(metadata: MetadataState, id: ReplicaSetId): string {
  if (id === METADATA_REPLICA_SET) return "the cluster metadata";
  const found = metadata.sections.topics.partitionOf(id);
  return found === undefined ? `replica set ${id}` : `${found.topic.name}/${found.partition.partition}`;
}
