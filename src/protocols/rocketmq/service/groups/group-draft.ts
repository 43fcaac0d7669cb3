import { unreachable } from "../../../../base/assert.ts";
import type { QuireError } from "../../../../base/errors.ts";
import type { ReplicaSetId } from "../../../../base/ids.ts";
import {
  type GroupChange,
  type GroupInfo,
  type GroupMemberInfo,
  protocolRefusal,
} from "../../../../core/cluster/group-info.ts";
import type { TopicPartition } from "../../../../core/cluster/view.ts";
import { groupLimits } from "./group-limits.ts";
import type { Client, GroupRequest, Heartbeat, Leave, LockRequest } from "./group-request.ts";
import type { GroupTimes, Lease, Session } from "./group-times.ts";
import { GROUP_PROTOCOL, isRemotingGroup } from "./members.ts";

export interface DraftInput {
  readonly group: GroupInfo | undefined;
  readonly times: GroupTimes;
  /** On the monotonic clock. */
  readonly nowMs: number;
  readonly idOf: (queue: TopicPartition) => ReplicaSetId | undefined;
  /** Present if the metadata has no room. Requests that need more get this error, and the others go on. */
  readonly full: QuireError | undefined;
}

type DraftChange = Pick<GroupChange, "left" | "released" | "entered" | "assigned" | "topics" | "newGeneration">;

/**
 * Decides a batch of requests, and collects their effects without changing the group or its times. The answers hold
 * only after the change is committed, or the group's version is confirmed.
 */
export class GroupDraft {
  readonly sessions = new Map<string, Session>();
  readonly leases = new Map<ReplicaSetId, Lease>();
  readonly #input: DraftInput;
  readonly #members = new Map<string, GroupMemberInfo>();
  /** Undefined for a lock that has ended. */
  readonly #owners = new Map<ReplicaSetId, string | undefined>();
  readonly #topics = new Set<string>();
  #isOpened = false;

  constructor(input: DraftInput) {
    this.#input = input;
  }

  /** Returns `GroupAnswer.locked`, or the refusal. */
  decide(request: GroupRequest): readonly number[] | QuireError {
    const refusal = protocolRefusal(this.#input.group, GROUP_PROTOCOL);
    if (refusal !== undefined) return ["heartbeat", "lock", "open"].includes(request.type) ? refusal : [];
    switch (request.type) {
      case "heartbeat":
        return this.#heartbeat(request) ?? [];
      case "leave":
        this.#leave(request);
        return [];
      case "lock":
        return request.queues.flatMap((queue, at) => (this.#lock(request, queue) ? at : []));
      case "unlock":
        for (const queue of request.queues) this.#unlock(request, queue);
        return [];
      case "open":
        return this.#open(request.topics) ?? [];
      case "expire":
        this.#expire();
        return [];
      default:
        return unreachable(request);
    }
  }

  get hasChanges(): boolean {
    return this.#members.size + this.#owners.size > 0 || this.#isOpened;
  }

  /** Also removes the hidden members whose locks have ended with their topic. */
  change(): DraftChange {
    const { group } = this.#input;
    const released: ReplicaSetId[] = [];
    const assigned = new Map<string, ReplicaSetId[]>();
    for (const [id, memberId] of this.#owners) {
      const before = group?.owners.get(id)?.memberId;
      if (before === memberId) continue;
      if (before !== undefined) released.push(id);
      if (memberId === undefined) continue;
      if (!assigned.has(memberId)) assigned.set(memberId, []);
      assigned.get(memberId)?.push(id);
    }
    const locking = new Set([...(group?.owners.keys() ?? []), ...this.#owners.keys()].map((id) => this.#ownerOf(id)));
    const stays = ({ memberId, details }: GroupMemberInfo): boolean => details !== undefined || locking.has(memberId);
    return {
      left: [...(group?.members.values() ?? [])]
        .filter((member) => !stays(this.#members.get(member.memberId) ?? member))
        .map(({ memberId }) => memberId),
      released,
      entered: [...this.#members.values()].filter(stays),
      assigned: [...assigned],
      topics: [...this.#topics],
      newGeneration: !isRemotingGroup(group),
    };
  }

  #heartbeat({ memberId, clientId, connection, topics, details }: Heartbeat): QuireError | undefined {
    const { nowMs, full } = this.#input;
    const known = this.#memberOf(memberId);
    if (known !== undefined || full === undefined) this.sessions.set(memberId, { heardMs: nowMs, connection });
    if (known?.details === details) return undefined;
    if (full !== undefined && details.length > (known?.details?.length ?? 0)) return full;
    this.#members.set(memberId, { ...hiddenMember({ memberId, clientId }), topics, details });
    return undefined;
  }

  #leave({ memberId, connection }: Leave): void {
    const latest = (this.sessions.get(memberId) ?? this.#input.times.session(memberId)).connection;
    if (connection === undefined || latest === undefined || connection === latest) this.#hide(memberId);
  }

  /** A hidden member is removed as soon as it has no locks. */
  #hide(memberId: string): void {
    const member = this.#memberOf(memberId);
    if (member?.details !== undefined) this.#members.set(memberId, { ...hiddenMember(member), topics: member.topics });
  }

  #lock(request: LockRequest, queue: TopicPartition): boolean {
    const { idOf, nowMs, full } = this.#input;
    const { memberId } = request;
    const id = idOf(queue);
    if (id === undefined) return false;
    const owner = this.#ownerOf(id);
    if (owner === undefined ? full !== undefined : owner !== memberId) return false;
    if (this.#memberOf(memberId) === undefined) this.#members.set(memberId, hiddenMember(request));
    if (owner === undefined) this.#owners.set(id, memberId);
    const { sequence: latest, isInherited = false } = owner === undefined ? {} : this.#leaseOf(id);
    const sequence = latest === undefined || isAfter(request.sequence, latest) ? request.sequence : latest;
    this.leases.set(id, { renewedMs: nowMs, durationMs: groupLimits.lockMs, sequence, isInherited });
    return true;
  }

  /**
   * A slow broker can deliver an unlock after its client has locked the queue again through another broker. An unlock
   * that may be the older request therefore only shortens the lock, to the time for which the client may trust it.
   */
  #unlock({ memberId, sequence }: LockRequest, queue: TopicPartition): void {
    const { idOf, times, nowMs } = this.#input;
    const id = idOf(queue);
    if (id === undefined || this.#ownerOf(id) !== memberId) return;
    const lease = this.#leaseOf(id);
    const durationMs = groupLimits.doubtedLockMs;
    if (lease.sequence !== undefined && !isAfter(sequence, lease.sequence))
      this.leases.set(id, { ...lease, durationMs });
    else if (lease.isInherited && nowMs < times.sinceMs + durationMs)
      this.leases.set(id, { ...lease, renewedMs: times.sinceMs, durationMs });
    else this.#owners.set(id, undefined);
  }

  #open(topics: readonly string[]): QuireError | undefined {
    const { group, full } = this.#input;
    const missing = topics.filter((topic) => group?.topics.includes(topic) !== true);
    if (missing.length === 0 && isRemotingGroup(group)) return undefined;
    if (full !== undefined) return full;
    for (const topic of missing) this.#topics.add(topic);
    this.#isOpened = true;
    return undefined;
  }

  #expire(): void {
    const { group, times, nowMs } = this.#input;
    for (const memberId of group?.members.keys() ?? []) {
      const { heardMs } = this.sessions.get(memberId) ?? times.session(memberId);
      if (heardMs + groupLimits.sessionMs <= nowMs) this.#hide(memberId);
    }
    for (const id of group?.owners.keys() ?? []) {
      const { renewedMs, durationMs } = this.#leaseOf(id);
      if (renewedMs + durationMs <= nowMs) this.#owners.set(id, undefined);
    }
  }

  #memberOf(memberId: string): GroupMemberInfo | undefined {
    return this.#members.get(memberId) ?? this.#input.group?.members.get(memberId);
  }

  #ownerOf(id: ReplicaSetId): string | undefined {
    return this.#owners.has(id) ? this.#owners.get(id) : this.#input.group?.owners.get(id)?.memberId;
  }

  #leaseOf(id: ReplicaSetId): Lease {
    return this.leases.get(id) ?? this.#input.times.lease(id);
  }
}

const hiddenMember = ({ memberId, clientId }: Client): GroupMemberInfo => ({
  memberId,
  instanceId: "",
  clientId,
  sessionTimeoutMs: groupLimits.sessionMs,
  topics: [],
  pattern: "",
});

const isAfter = (sequence: number, other: number): boolean => ((sequence - other) | 0) > 0;
