import type { QuireError } from "../../../base/errors.ts";
import type { ReplicaSetId } from "../../../base/ids.ts";
import type { Clock, Logger } from "../../../base/ports.ts";
import type { AssignmentStrategy, GroupInfo, GroupMemberInfo } from "../../cluster/group-info.ts";
import type { ClusterView } from "../../cluster/view.ts";
import type { TargetAssignment } from "./assignment.ts";
import { isSameMember, successorOf } from "./group-compare.ts";
import { fenced, replaced } from "./group-errors.ts";
import { filterRefusal, type MemberFilter } from "./group-filter.ts";
import { MemberSession, type MemberStream } from "./member-session.ts";

export interface GroupMembersOptions {
  readonly groupName: string;
  readonly view: ClusterView;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called with the time at which a session may end, on the monotonic clock. */
  readonly due: (dueMs: number) => void;
  /** Called when a member begins to leave, and when a leaving member enters again. */
  readonly leavingChanged: () => void;
}

/** A member that has asked to enter and is not admitted yet. */
export interface EnteringMember {
  readonly member: GroupMemberInfo;
  readonly stream: MemberStream;
  readonly filter?: MemberFilter;
  readonly commitsAhead?: boolean | undefined;
  /** The partitions that the member still holds from an earlier stream. */
  readonly holding: readonly ReplicaSetId[];
}

/**
 * The members of one group, as its coordinator knows them: members that are entering or leaving, and a session for each
 * member in the metadata.
 */
export class GroupMembers {
  readonly #options: GroupMembersOptions;
  readonly #sessions = new Map<string, MemberSession>();
  readonly #entering = new Map<string, EnteringMember>();
  readonly #leaving = new Set<string>();
  /** Members that the current change to the metadata removes. */
  #removing: ReadonlySet<string> = new Set();
  readonly #assigned = new AssignedPartitions();

  constructor(options: GroupMembersOptions) {
    this.#options = options;
  }

  get entering(): readonly GroupMemberInfo[] {
    return [...this.#entering.values()].map(({ member }) => member);
  }

  get firstEntering(): EnteringMember | undefined {
    return this.#entering.values().next().value;
  }

  get isAnyEntering(): boolean {
    return this.#entering.size > 0;
  }

  get leaving(): ReadonlySet<string> {
    return this.#leaving;
  }

  session(memberId: string): MemberSession | undefined {
    return this.#sessions.get(memberId);
  }

  /**
   * Adds a member that asks to enter. If another stream waits to enter with the same member id, that stream is ended.
   */
  enter(entering: EnteringMember): void {
    const { memberId } = entering.member;
    this.#entering.get(memberId)?.stream.end(replaced(memberId));
    this.#entering.set(memberId, entering);
    // Admission may take a while, so the timeout of the member's existing session starts again.
    const session = this.#sessions.get(memberId);
    if (session === undefined || session.hasLeft || this.#removing.has(memberId)) return;
    session.lastHeartbeatMs = this.#options.clock.monotonicMs();
    // A session that had ended has no check any more.
    this.#options.due(session.dueMs);
    if (this.#leaving.delete(memberId)) this.#options.leavingChanged();
  }

  heartbeat(memberId: string, stream: MemberStream): void {
    const session = this.#sessions.get(memberId);
    if (session?.stream === stream) session.lastHeartbeatMs = this.#options.clock.monotonicMs();
  }

  /**
   * Notes which partitions the member has released. `version` identifies the newest assignment that the member has
   * received.
   */
  holds(memberId: string, stream: MemberStream, version: number, holding: ReadonlySet<ReplicaSetId>): void {
    const session = this.#sessions.get(memberId);
    if (session?.stream === stream) session.holds(version, holding);
  }

  leave(memberId: string, stream: MemberStream): void {
    const session = this.#sessions.get(memberId);
    if (this.#entering.get(memberId)?.stream === stream) {
      this.#entering.delete(memberId);
      stream.end();
    } else if (session?.stream === stream) session.hasLeft = true;
    else return;
    this.#startLeaving(memberId);
  }

  /** Removes a stream that has ended. A member that was admitted stays in the group until its session ends. */
  lost(memberId: string, stream: MemberStream): void {
    if (this.#entering.get(memberId)?.stream === stream) this.#entering.delete(memberId);
    const session = this.#sessions.get(memberId);
    if (session?.stream === stream) session.detach();
  }

  /**
   * Begins to remove members that were silent for their session timeout. Returns the time at which the next session may
   * end.
   * @param lateMs the time for which this broker could not receive heartbeats; it extends the sessions of connected
   *   members
   */
  expire(nowMs: number, lateMs: number): number {
    const { groupName, logger } = this.#options;
    let nextMs = Number.POSITIVE_INFINITY;
    for (const [memberId, session] of this.#sessions) {
      if (session.stream !== undefined) session.lastHeartbeatMs += lateMs;
      if (session.dueMs > nowMs) nextMs = Math.min(nextMs, session.dueMs);
      else if (!this.#leaving.has(memberId)) {
        logger.info(
          { group: groupName, memberId, sessionTimeoutMs: session.timeoutMs },
          "a group member sent no heartbeat within its session timeout",
        );
        this.#startLeaving(memberId);
      }
    }
    return nextMs;
  }

  /**
   * Runs a change to the metadata that removes these members. None of them is admitted again before the promise of
   * `change` settles.
   */
  async whileRemoving<Result>(memberIds: readonly string[], change: () => Promise<Result>): Promise<Result> {
    this.#removing = new Set(memberIds);
    try {
      return await change();
    } finally {
      this.#removing = new Set();
    }
  }

  /** Removes members from `leaving`. Called when the metadata no longer contains them. */
  removed(memberIds: Iterable<string>): void {
    for (const memberId of memberIds) this.#leaving.delete(memberId);
  }

  /** Ends the streams of members that cannot enter. */
  refuse(members: readonly GroupMemberInfo[], error: QuireError): void {
    for (const { memberId } of members) {
      this.#entering.get(memberId)?.stream.end(error);
      this.#entering.delete(memberId);
    }
  }

  /** Ends the streams of entering members whose filter does not fit a new state of the group. */
  refuseOtherFilters(group: GroupInfo | undefined): void {
    for (const { member, filter } of this.#entering.values()) {
      const refusal = filterRefusal(this.#options.groupName, filter, group, this.firstEntering);
      if (refusal !== undefined) this.refuse([member], refusal);
    }
  }

  /**
   * Ends the sessions of members that the group no longer has. Begins a session for each member that is new or has
   * another session timeout. Such a member has the whole timeout to connect.
   */
  update(group: GroupInfo | undefined, before: GroupInfo | undefined): void {
    const { groupName, clock, due } = this.#options;
    for (const [memberId, session] of this.#sessions) {
      if (group?.members.has(memberId) === true) continue;
      session.stream?.end(
        session.hasLeft ? undefined : fenced(groupName, memberId, successorOf(group, before?.members.get(memberId))),
      );
      this.#sessions.delete(memberId);
    }
    for (const { memberId, sessionTimeoutMs } of group?.members.values() ?? []) {
      const session = this.#sessions.get(memberId);
      if (session?.timeoutMs === sessionTimeoutMs) continue;
      const next = new MemberSession(sessionTimeoutMs, clock.monotonicMs());
      session?.stream?.end(replaced(memberId));
      this.#sessions.set(memberId, next);
      due(next.dueMs);
    }
  }

  /** Admits the entering members that are already part of the group's metadata, with the same properties. */
  admit(group: GroupInfo, strategy: AssignmentStrategy, target: TargetAssignment | undefined): void {
    const { clock, due, leavingChanged } = this.#options;
    for (const [memberId, { member, stream, holding }] of this.#entering) {
      const known = group.members.get(memberId);
      const session = this.#sessions.get(memberId);
      if (known === undefined || session === undefined || this.#removing.has(memberId) || !isSameMember(known, member))
        continue;
      this.#entering.delete(memberId);
      if (this.#leaving.delete(memberId)) leavingChanged();
      session.stream?.end(replaced(memberId));
      session.attach(stream, holding, clock.monotonicMs());
      due(session.dueMs);
      stream.entered({ sessionTimeoutMs: member.sessionTimeoutMs, strategy });
      this.#send(memberId, group, target);
    }
  }

  /** Sends each member its assigned partitions if they have changed. */
  sendAssignments(group: GroupInfo, target: TargetAssignment | undefined): void {
    for (const memberId of this.#sessions.keys()) this.#send(memberId, group, target);
  }

  /** Ends the streams of all members with `error`. */
  end(error: QuireError): void {
    for (const { stream } of this.#entering.values()) stream.end(error);
    for (const { stream } of this.#sessions.values()) stream?.end(error);
    this.#entering.clear();
    this.#sessions.clear();
  }

  #startLeaving(memberId: string): void {
    this.#leaving.add(memberId);
    this.#options.leavingChanged();
  }

  #send(memberId: string, group: GroupInfo, target: TargetAssignment | undefined): void {
    const { view } = this.#options;
    this.#sessions.get(memberId)?.assign(this.#assigned.of(group, target).get(memberId) ?? NO_PARTITIONS, (id) => {
      const found = view.partitionOf(id);
      return found && { topic: found.topic.name, partition: found.partition.partition };
    });
  }
}

type GenerationsById = ReadonlyMap<ReplicaSetId, number>;
const NO_PARTITIONS: GenerationsById = new Map();

/**
 * The partitions that each member owns and also has in the target assignment. They are computed again only when the
 * group or its target has changed, not for each member.
 */
class AssignedPartitions {
  #group: GroupInfo | undefined;
  #target: TargetAssignment | undefined;
  #byMember: ReadonlyMap<string, GenerationsById> = new Map();

  /** Returns the partitions with their generations, by member. Without a target, every member keeps its partitions. */
  of(group: GroupInfo, target: TargetAssignment | undefined): ReadonlyMap<string, GenerationsById> {
    if (group === this.#group && target === this.#target) return this.#byMember;
    const byMember = new Map<string, Map<ReplicaSetId, number>>();
    for (const [id, { memberId, generation }] of group.owners) {
      if (target !== undefined && target.get(id) !== memberId) continue;
      byMember.getOrInsertComputed(memberId, () => new Map()).set(id, generation);
    }
    this.#group = group;
    this.#target = target;
    this.#byMember = byMember;
    return byMember;
  }
}
