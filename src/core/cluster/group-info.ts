/**
 * Consumer groups in the cluster metadata, and the ports to read and change them. The metadata contains everything that
 * another broker needs to become a group's coordinator immediately. Committed offsets are stored in the partitions,
 * because they change too often for the metadata.
 */
import { QuireError } from "../../base/errors.ts";
import type { Filter } from "../../base/filters/filter.ts";
import type { NodeId, ReplicaSetId } from "../../base/ids.ts";

export type AssignmentStrategy = "range" | "uniform" | "sticky";

/** The topics that a member subscribes to. Either `topics` or `pattern` is empty. */
export interface GroupSubscription {
  readonly topics: readonly string[];
  /** `*` matches any sequence of characters. */
  readonly pattern: string;
}

export interface GroupMemberInfo extends GroupSubscription {
  /** Chosen by the client, unique in the group. */
  readonly memberId: string;
  /** The instance id of a static member. Empty for other members. */
  readonly instanceId: string;
  readonly clientId: string;
  readonly sessionTimeoutMs: number;
  /** Only in the group of a protocol, which defines this text and limits its length. */
  readonly details?: string;
}

export interface GroupOwner {
  readonly memberId: string;
  /**
   * The generation in which the partition was assigned. All consumer groups of the cluster share one counter for
   * generations.
   */
  readonly generation: number;
}

export interface GroupInfo {
  readonly name: string;
  /** Starts at 1 and rises with every change. */
  readonly version: number;
  /**
   * The newest generation in the cluster when the group was created. A commit from this generation or an older one
   * belongs to a deleted group with the same name.
   */
  readonly begunAfter: number;
  /** The group's newest generation; 0 before the first. */
  readonly generation: number;
  /** The group's present or last coordinator. */
  readonly coordinator: NodeId;
  readonly strategy: AssignmentStrategy;
  /** The filter that all members apply, in normal form. */
  readonly filter?: Filter;
  /**
   * The protocol that coordinates the members and owners, in place of the `GroupCoordinator`. It stays while the group
   * is empty, until members of another kind enter.
   */
  readonly protocol?: string;
  readonly members: ReadonlyMap<string, GroupMemberInfo>;
  /**
   * The owner of each assigned partition. The key is the partition's replica set, because a topic's name can be used
   * again. A partition is released before it gets another owner, because its owner may still be reading it. Only a new
   * instance of a static member takes over partitions directly.
   */
  readonly owners: ReadonlyMap<ReplicaSetId, GroupOwner>;
  /**
   * The topics in which the group may have committed offsets, by name or pattern. These topics need no start offsets
   * (`missingStartOffsets`). Only the newest `limits.topicsPerSubscription` items are kept.
   */
  readonly topics: readonly string[];
  /**
   * The time at which the group became empty or its offsets were last reset, in milliseconds since 1970 by cluster
   * time. 0 while the group has members.
   */
  readonly emptySinceMs: number;
}

/**
 * A change to a consumer group. It is applied completely or not at all, in the order `left`, `released`, `entered`,
 * `assigned`. `version` must be the group's present version. Of two concurrent changes, only one can therefore succeed,
 * even if two brokers act as the group's coordinator.
 */
export interface GroupChange {
  readonly group: string;
  /** The version of the group that the change is based on; 0 creates the group. */
  readonly version: number;
  readonly coordinator: NodeId;
  readonly strategy: AssignmentStrategy;
  /**
   * The time of the change: the latest bound of cluster time. The metadata instead contains the time at which the
   * controller appended the command, if its entry has one.
   */
  readonly nowMs: number;
  /** The new filter of a group without members; null removes it. Absent if it stays. */
  readonly filter?: Filter | null;
  /** The protocol that makes the change. Its caller checks the feature level. */
  readonly protocol?: string;
  /** Ids of members that leave. Their partitions are released. */
  readonly left?: readonly string[];
  readonly released?: readonly ReplicaSetId[];
  /**
   * New members, and present members whose properties have changed. A new member with the instance id of a present
   * member replaces that member, and gets that member's partitions in a new generation.
   */
  readonly entered?: readonly GroupMemberInfo[];
  /** The new owners of partitions that have no owner. All these partitions get the same new generation. */
  readonly assigned?: readonly (readonly [memberId: string, replicaSets: readonly ReplicaSetId[]])[];
  /** Topic names and patterns to add to `GroupInfo.topics`. */
  readonly topics?: readonly string[];
  /**
   * Whether the group gets a new generation even if no partition is assigned. Used to commit offsets for a group
   * without members. Unless a protocol makes the change, it is refused if the group has members.
   */
  readonly newGeneration?: boolean;
}

/** Returns the refusal of members that cannot share a group with its present ones. Undefined if they can. */
export function protocolRefusal(group: GroupInfo | undefined, protocol: string | undefined): QuireError | undefined {
  if (group === undefined || group.members.size === 0 || group.protocol === protocol) return undefined;
  const inForce = group.protocol ?? "quire";
  return new QuireError(
    "INCONSISTENT_GROUP",
    `group ${group.name} has ${inForce} consumers, which cannot share partitions with ${protocol ?? "quire"} ` +
      "consumers; use another group, or stop them all to continue at their offsets",
    { details: { group: group.name, inForce } },
  );
}

export interface GroupsView {
  /**
   * The newest generation in this view, including the generations of deleted groups. A known group that is missing from
   * this view was deleted if this number is higher than the group's `begunAfter`. Otherwise, the group is not in the
   * view yet.
   */
  readonly newestGeneration: number;
  group(name: string): GroupInfo | undefined;
  /** Returns all groups, sorted by name. */
  groups(): readonly GroupInfo[];
  /**
   * Calls `changed` synchronously after each change, with the names of the changed groups, until the returned function
   * is called. After a snapshot, all groups count as changed.
   */
  watchGroups(changed: (names: readonly string[]) => void): () => void;
}

/** Identifies a state of a consumer group, also across its deletion. */
export type GroupVersion = Pick<GroupInfo, "name" | "begunAfter" | "version">;

export interface GroupVersionAdmin {
  /**
   * Returns the version of a group that includes every acknowledged change. A missing group has version 0, and
   * `begunAfter` is the newest generation.
   * @throws QuireError NOT_LEADER, LEADER_UNKNOWN or NOT_READY unless this broker is the controller
   */
  newestGroupVersion(name: string): Promise<GroupVersion>;
}

/**
 * Changes consumer groups through the controller. Both methods can throw NOT_LEADER, LEADER_UNKNOWN or NOT_READY while
 * the controller changes, and WRITE_OUTCOME_UNKNOWN.
 */
export interface GroupsAdmin {
  /**
   * Creates or changes a consumer group, and returns the changed group.
   * @param before the group at `change.version`; undefined if the change creates it
   * @throws QuireError INVALID_NAME, CONFLICT (the group has another version, or a partition cannot be assigned),
   *   GROUP_NOT_EMPTY (a new generation for a group with members), INCONSISTENT_GROUP (members of another kind),
   *   QUOTA_EXCEEDED
   */
  changeGroup(change: GroupChange, before: GroupInfo | undefined): Promise<GroupInfo>;
  /**
   * @param version the group is deleted only if it still has this version
   * @throws QuireError INVALID_NAME, GROUP_NOT_FOUND, GROUP_NOT_EMPTY, CONFLICT
   */
  deleteGroup(name: string, version?: number): Promise<void>;
}
