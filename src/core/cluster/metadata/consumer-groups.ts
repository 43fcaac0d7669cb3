import { assert } from "../../../base/assert.ts";
import { QuireError } from "../../../base/errors.ts";
import { filterBytes } from "../../../base/filters/filter.ts";
import type { ReplicaSetId } from "../../../base/ids.ts";
import { limits } from "../../../base/limits.ts";
import type { GroupChange, GroupInfo, GroupMemberInfo } from "../group-info.ts";
import { applyGroupChange, groupNotEmpty, groupNotFound } from "./group-change.ts";
import { type GroupRow, groupOf, rowOf } from "./group-row.ts";
import { type Applied, type ApplyContext, type MetadataSection, NO_CHANGE } from "./metadata-section.ts";

/** Creates or changes a consumer group. The command is refused if the group's version is not `change.version`. */
interface ChangeGroup {
  readonly kind: "change-group";
  readonly change: GroupChange;
}

/**
 * Deletes a consumer group. The command is refused if the group has members or, when `expectedVersion` is given,
 * another version.
 */
interface DeleteGroup {
  readonly kind: "delete-group";
  readonly name: string;
  readonly expectedVersion?: number;
}

/**
 * The approximate sizes, in bytes, of a group, an owned partition and a member in a snapshot. The lengths of topic
 * names, patterns and ids are added.
 */
const GROUP_BYTES = 400;
const OWNER_BYTES = 24;
const MEMBER_BYTES = 32;
const memberBytes = new WeakMap<GroupMemberInfo, number>();

export class ConsumerGroups implements MetadataSection {
  /** The next generation. All consumer groups share this counter, so a generation is unique in the cluster. */
  #nextGeneration = 1;
  readonly #groups = new Map<string, GroupInfo>();
  readonly #groupBytes = new Map<string, number>();
  /**
   * The names of the groups in which each replica set has an owner. Without this map, the deletion of a topic would
   * have to search all groups.
   */
  readonly #groupsAt = new Map<ReplicaSetId, Set<string>>();
  #bytes = 0;

  readonly commands = {
    "change-group": (
      { change }: ChangeGroup,
      { sections, acceptedTimeMs = change.nowMs }: ApplyContext,
    ): Applied<GroupInfo> => {
      if (!this.#groups.has(change.group)) sections.queues.checkFreeForConsumers(change.group);
      const group = this.#change({ ...change, nowMs: acceptedTimeMs }, (id) => sections.topics.hasPartition(id));
      return { result: group, change: { ...NO_CHANGE, groups: [group.name] } };
    },
    "delete-group": ({ name, expectedVersion }: DeleteGroup): Applied<undefined> => {
      this.#delete(name, expectedVersion);
      return { result: undefined, change: { ...NO_CHANGE, groups: [name] } };
    },
  };

  get all(): ReadonlyMap<string, GroupInfo> {
    return this.#groups;
  }

  /**
   * The newest generation in the cluster. The generations of deleted groups count, and each deletion uses up a
   * generation. 0 before the first generation.
   */
  get newestGeneration(): number {
    return this.#nextGeneration - 1;
  }

  /** Removes the owners of deleted partitions from all groups. Returns the names of the groups that have changed. */
  releaseDeleted(ids: readonly ReplicaSetId[]): string[] {
    const idsByGroup = new Map<string, ReplicaSetId[]>();
    for (const id of ids) {
      for (const name of this.#groupsAt.get(id) ?? []) {
        idsByGroup.getOrInsert(name, []).push(id);
      }
    }
    for (const [name, deleted] of idsByGroup) {
      const group = this.#groups.get(name);
      if (group === undefined) continue;
      const owners = new Map(group.owners);
      for (const id of deleted) owners.delete(id);
      this.#set({ ...group, owners, version: group.version + 1 });
    }
    return [...idsByGroup.keys()];
  }

  save(): { readonly groups?: readonly [nextGeneration: number, groups: readonly GroupRow[]] } {
    return { groups: [this.#nextGeneration, [...this.#groups.values()].map(rowOf)] };
  }

  /** Also accepts a snapshot from before consumer groups existed, which lacks the field `groups`. */
  restore({ groups: [nextGeneration, rows] = [1, []] }: ReturnType<ConsumerGroups["save"]>): void {
    this.#nextGeneration = nextGeneration;
    for (const row of rows) this.#set(groupOf(row));
  }

  #change(change: GroupChange, exists: (id: ReplicaSetId) => boolean): GroupInfo {
    const before = this.#groups.get(change.group);
    if (before === undefined && this.#groups.size >= limits.groups) {
      throw new QuireError(
        "QUOTA_EXCEEDED",
        `the cluster has ${this.#groups.size} consumer groups; ` +
          `the limit is ${limits.groups}: delete those that are not needed`,
        { details: { limit: limits.groups } },
      );
    }
    const generation = this.#nextGeneration;
    const after = applyGroupChange(before, change, { generation, exists });
    this.#checkBytes(change.group, bytesOf(after));
    if (after.generation === generation) this.#nextGeneration += 1;
    assert(Number.isSafeInteger(this.#nextGeneration), "generations are not used up");
    this.#set(after);
    return after;
  }

  #delete(name: string, version: number | undefined): void {
    const group = this.#groups.get(name);
    if (group === undefined) throw groupNotFound(name);
    if (group.members.size > 0) throw groupNotEmpty(name, group.members.size);
    if (version !== undefined && group.version !== version) {
      throw new QuireError(
        "CONFLICT",
        `group ${name} was changed at the same time; read its current state, then try again`,
        {
          details: { group: name, version },
        },
      );
    }
    this.#unset(group);
    // A deletion uses up a generation, even if the group never had one. A later group with the same name therefore has
    // a higher `begunAfter`. The versions do not distinguish the two groups, because each group starts at version 1.
    this.#nextGeneration += 1;
  }

  #checkBytes(name: string, bytes: number): void {
    const before = this.#groupBytes.get(name) ?? 0;
    const total = this.#bytes - before + bytes;
    if (total <= limits.groupsBytes || bytes <= before) return;
    throw new QuireError(
      "QUOTA_EXCEEDED",
      `the consumer groups of the cluster would take ${total} bytes of its metadata; ` +
        `the limit is ${limits.groupsBytes}: use fewer members, patterns instead of many names, ` +
        "or delete groups that are not needed",
      { details: { bytes: total, limit: limits.groupsBytes }, retryAfterMs: 1_000 },
    );
  }

  #set(group: GroupInfo): void {
    const before = this.#groups.get(group.name);
    if (before !== undefined)
      for (const id of before.owners.keys()) if (!group.owners.has(id)) this.#removeAt(id, group.name);
    for (const id of group.owners.keys()) {
      if (before?.owners.has(id) === true) continue;
      this.#groupsAt.getOrInsertComputed(id, () => new Set()).add(group.name);
    }
    const bytes = bytesOf(group);
    this.#bytes += bytes - (this.#groupBytes.get(group.name) ?? 0);
    this.#groupBytes.set(group.name, bytes);
    this.#groups.set(group.name, group);
  }

  #unset(group: GroupInfo): void {
    for (const id of group.owners.keys()) this.#removeAt(id, group.name);
    this.#bytes -= this.#groupBytes.get(group.name) ?? 0;
    this.#groupBytes.delete(group.name);
    this.#groups.delete(group.name);
  }

  #removeAt(id: ReplicaSetId, name: string): void {
    const names = this.#groupsAt.get(id);
    names?.delete(name);
    if (names?.size === 0) this.#groupsAt.delete(id);
  }
}

function bytesOf({ members, owners, topics, filter }: GroupInfo): number {
  let bytes = GROUP_BYTES + owners.size * OWNER_BYTES + filterBytes(filter);
  for (const topic of topics) bytes += topic.length + 3;
  for (const member of members.values()) bytes += bytesOfMember(member);
  return bytes;
}

function bytesOfMember(member: GroupMemberInfo): number {
  let bytes = memberBytes.get(member);
  if (bytes !== undefined) return bytes;
  bytes =
    MEMBER_BYTES + member.memberId.length + member.instanceId.length + member.clientId.length + member.pattern.length;
  bytes += Buffer.byteLength(member.details ?? "");
  for (const topic of member.topics) bytes += topic.length + 3;
  memberBytes.set(member, bytes);
  return bytes;
}
