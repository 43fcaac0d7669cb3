/** The steps in an entry of kind `kafkaGroupSteps`: a version byte, and a list of steps as JSON. */
import type { ReplicaSetId } from "../../../../base/ids.ts";
import type { TransactionId } from "../../../../base/transaction-id.ts";
import type { GroupType, OffsetToCommit } from "./kafka-groups-port.ts";

/** A change of the stored members of a group. Each type of group defines the JSON of `head` and of its members. */
export interface MembersChange {
  readonly protocolType: string;
  /** What belongs to the whole group, such as its generation. */
  readonly head: unknown;
  /** New and changed members, by their ids. */
  readonly put: readonly (readonly [memberId: string, member: unknown])[];
  /** The ids of members to remove, or `others` for all that are not in `put`. */
  readonly remove: readonly string[] | "others";
}

export interface OffsetsOfGroup {
  readonly group: string;
  readonly offsets: readonly OffsetToCommit[];
  /** The cluster time. */
  readonly nowMs: number;
}

export type GroupStep =
  /** Members of another type are removed. */
  | ({
      readonly kind: "members";
      readonly group: string;
      readonly type: GroupType;
      readonly nowMs: number;
    } & MembersChange)
  | ({ readonly kind: "commit" } & OffsetsOfGroup)
  /** Keeps offsets without an effect until the transaction ends. */
  | ({ readonly kind: "hold" } & TransactionId & OffsetsOfGroup)
  /** Commits or drops what the transaction holds in all groups of this partition. */
  | ({ readonly kind: "end"; readonly commit: boolean } & TransactionId)
  /**
   * With `throughIndex`, an offset stays if a later entry has committed it. Without it, held offsets are deleted too.
   */
  | {
      readonly kind: "delete-offsets";
      readonly group: string;
      readonly partitions: readonly ReplicaSetId[];
      readonly throughIndex?: number;
    }
  /** With `ifUnused`, a group stays if it has members or offsets. */
  | { readonly kind: "delete"; readonly group: string; readonly ifUnused: boolean };

/**
 * `full`: the step has changed nothing, because the state would exceed `kafkaGroupLimits.storedBytesPerCoordinator`.
 */
export type GroupStepResult = "done" | "full";
