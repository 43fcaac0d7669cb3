import type { LogIndex, ReplicaSetId } from "../../../../base/ids.ts";
import type { Frame } from "../../../../base/records/frame.ts";
import type { TransactionId } from "../../../../base/transaction-id.ts";
import type { ModuleState } from "../../partition/partition-module.ts";

/** Offsets of one group. */
export interface GroupOffsetList {
  readonly group: string;
  /** The open transaction that holds these offsets. Absent if they are committed. */
  readonly transaction?: string;
  readonly offsets: readonly (readonly [partition: ReplicaSetId, offset: number])[];
}

/**
 * The base class of a module that keeps the offsets of groups in their coordinator, as Kafka does, and not in the
 * partitions that they read. Transactions find the module by this class. It must come before the module of open
 * transactions.
 */
export abstract class CoordinatedOffsets implements ModuleState {
  /** The open transactions whose first held offset is in the last applied entry. */
  abstract readonly newHolders: readonly TransactionId[];
  /** Commits or discards the offsets that a transaction holds. `index` is the log index of its marker. */
  abstract endTransaction(id: TransactionId, isCommitted: boolean, index: LogIndex): void;
  abstract listOffsets(): GroupOffsetList[];

  abstract readonly isEmpty: boolean;
  abstract apply(entry: Frame): void;
  abstract encode(): Buffer;
  abstract decode(content: Buffer, version: number): void;
  abstract clear(): void;
}
