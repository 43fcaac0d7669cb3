import { EntryKind } from "../../../base/records/entry-kind.ts";
import { IdExpiry } from "../kafka-transactions/id-expiry.ts";
import { TransactionalIds } from "../kafka-transactions/transactional-ids.ts";
import { housekeepingMs, type PartitionModule } from "../partition/partition-module.ts";
import { CoordinatorState } from "./coordinator/coordinator-state.ts";
import { AbortedOffsets } from "./participant/aborted-offsets.ts";
import { OpenTransactions } from "./participant/open-transactions.ts";

/**
 * `LocalTransactions` manages the partitions that this broker leads. The section of open transactions must follow those
 * of queue groups and of Kafka's groups, to which it refers.
 */
export const transactionModules: readonly PartitionModule[] = [
  {
    name: "open-transactions",
    entryKinds: [EntryKind.transaction, EntryKind.kafkaGroupSteps],
    isChangedBy: (batch) => batch.isTransactional,
    section: { tag: 5, version: 1 },
    stateClass: OpenTransactions,
  },
  {
    name: "aborted-offsets",
    entryKinds: [],
    section: { tag: 6, version: 1 },
    stateClass: AbortedOffsets,
    mayPark: true,
  },
  {
    name: "transaction-coordinator",
    entryKinds: [EntryKind.coordinatorSteps],
    section: { tag: 7, version: 1 },
    stateClass: CoordinatorState,
  },
  {
    name: "transactional-ids",
    entryKinds: [EntryKind.transactionalIds],
    section: { tag: 15, version: 1 },
    stateClass: TransactionalIds,
    leadershipClass: IdExpiry,
    tickMs: housekeepingMs,
  },
];
