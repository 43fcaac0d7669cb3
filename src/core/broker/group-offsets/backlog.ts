/** What a closer look at a group that falls behind has found. */
import type { TopicPartition } from "../../cluster/view.ts";

/** The records that a group has not processed in one partition. */
export interface PartitionBacklog extends TopicPartition {
  /** The offset at which the group continues. */
  readonly offset: number;
  readonly lagRecords: number;
  /** The age of the oldest of them. */
  readonly lagMs: number;
  /** The rate at which the group processes records. */
  readonly recordsPerSecond: number;
  /** Whether the partition is a child that waits for an ancestor. */
  readonly waits: boolean;
}

/** The keys in a part of a backlog. It contains no key, because keys are the users' data. */
export interface KeySample {
  readonly records: number;
  readonly keyless: number;
  /** The number of records with the most frequent key, and the offset of one of them. */
  readonly topKey: { readonly records: number; readonly offset: number } | undefined;
}

export interface Backlog {
  /** All partitions that the group reads. */
  readonly partitions: readonly PartitionBacklog[];
  /** The partition with the oldest record, among those that do not wait. */
  readonly worst: PartitionBacklog;
  /** From `worst`. Undefined if its records could not be read. */
  readonly sample: KeySample | undefined;
}
