import type { ReplicaSetId } from "../../../base/ids.ts";

/**
 * The changes that a command or a snapshot has made to the metadata. With this information, watchers need not examine
 * the whole metadata after each command. A protocol's section may add an optional field, named like its field of a
 * snapshot.
 */
export interface MetadataChange {
  /**
   * Whether a snapshot has replaced the whole state. If so, `replicaSets` and `topics` are empty, and `groups` names
   * all groups of the former and the new state.
   */
  readonly all: boolean;
  readonly brokers: boolean;
  readonly replicaSets: readonly ReplicaSetId[];
  /** Names of topics that were created, changed or deleted. */
  readonly topics: readonly string[];
  /** Names of consumer groups that were created, changed or deleted. */
  readonly groups: readonly string[];
}
