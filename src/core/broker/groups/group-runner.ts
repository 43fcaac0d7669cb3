import { type QuireError, toQuireError } from "../../../base/errors.ts";
import type { NodeId, ReplicaSetId } from "../../../base/ids.ts";
import type { Clock, ClusterTime, Counter, Logger } from "../../../base/ports.ts";
import { Backoff } from "../../../base/retry.ts";
import type { Lane } from "../../../base/scheduler/scheduler.ts";
import { runSliced } from "../../../base/scheduler/sliced.ts";
import { delay } from "../../../base/waiting.ts";
import {
  type AssignmentStrategy,
  type GroupChange,
  type GroupInfo,
  type GroupMemberInfo,
  type GroupsAdmin,
  type GroupsView,
  protocolRefusal,
} from "../../cluster/group-info.ts";
import type { ClusterView } from "../../cluster/view.ts";
import { assignWithout, type TargetAssignment } from "./assignment.ts";
import { assignmentInput } from "./assignment-input.ts";
import { Debounce } from "./debounce.ts";
import { isNewer, isOthers, successorOf } from "./group-compare.ts";
import { fenced, inconsistentStrategy, notCoordinator } from "./group-errors.ts";
import { filterRefusal } from "./group-filter.ts";
import { type EnteringMember, GroupMembers } from "./group-members.ts";
import type { MemberSession, MemberStream } from "./member-session.ts";
import { planChange } from "./plan-change.ts";
import { type FindReadable, WaitingChildren } from "./waiting-children.ts";

export interface RunnerParts {
  readonly view: ClusterView;
  readonly groups: GroupsView;
  readonly admin: GroupsAdmin;
  readonly clock: Clock;
  readonly lane: Lane;
  readonly time: ClusterTime;
  readonly logger: Logger;
  readonly rebalances: Counter;
  readonly findReadable: FindReadable;
  /**
   * Called when the runner has ended, because this broker no longer coordinates the group or the group has no members.
   */
  readonly ended: (runner: GroupRunner) => void;
  /** Called with the time at which a session may end, on the monotonic clock. */
  readonly due: (dueMs: number) => void;
}

/**
 * After a member has entered, a new target assignment is due when no further member has entered for `JOIN_QUIET_MS`,
 * and after `JOIN_WAIT_MS_MAX` at the latest. A thousand members that join at the same time then need few computations,
 * not a thousand. Departures are handled at once.
 */
const JOIN_QUIET_MS = 30;
const JOIN_WAIT_MS_MAX = 300;
const RETRY_MS_MIN = 25;
const RETRY_MS_MAX = 1_000;

/**
 * Coordinates one group: changes the metadata of the group step by step until the group has reached its target
 * assignment. Only one change is under way at a time. Events during a change are taken into account in the next one.
 * The state of this object is not replicated, because another coordinator can continue from the metadata.
 */
export class GroupRunner {
  readonly name: string;
  readonly #parts: RunnerParts;
  readonly #members: GroupMembers;
  readonly #children: WaitingChildren;
  /** The newest known state of the group, from the view or from the answer to a change. */
  #group: GroupInfo | undefined;
  #strategy: AssignmentStrategy;
  #target: TargetAssignment | undefined;
  /** The last failed change that released partitions. It can commit until the group has another version. */
  #unsettled: { readonly version: number; readonly released: readonly ReplicaSetId[] } | undefined;
  readonly #recompute: Debounce;
  #running = false;
  #closed = false;
  /** Whether this broker is stopping and hands the group over. */
  #isEnding = false;
  /** Whether a change was refused for lack of room, and none has succeeded since. */
  #wasTooLarge = false;
  readonly #backoff = new Backoff(RETRY_MS_MIN, RETRY_MS_MAX);
  #wake: (() => void) | undefined;

  constructor(name: string, parts: RunnerParts) {
    const { view, clock, logger, due, findReadable } = parts;
    this.name = name;
    this.#parts = parts;
    this.#group = parts.groups.group(name);
    this.#strategy = this.#group?.strategy ?? "uniform";
    this.#recompute = new Debounce({
      clock,
      quietMs: JOIN_QUIET_MS,
      waitMsMax: JOIN_WAIT_MS_MAX,
      due: () => this.#pump(),
    });
    this.#recompute.now();
    this.#members = new GroupMembers({
      groupName: name,
      view,
      clock,
      logger,
      due,
      leavingChanged: () => this.#recompute.now(),
    });
    this.#children = new WaitingChildren({
      view,
      clock,
      findReadable,
      group: () => this.#group,
      changed: () => this.topicsChanged(),
    });
    this.#members.update(this.#group, undefined);
    this.#pump();
  }

  get group(): GroupInfo | undefined {
    return this.#group;
  }

  /** The target assignment; undefined before its first computation. */
  get target(): TargetAssignment | undefined {
    return this.#target;
  }

  /**
   * Whether the group has reached its target assignment, no computation of a new target is pending, and no member is
   * entering or leaving.
   */
  get isSettled(): boolean {
    const { size = 0 } = this.#group?.owners ?? {};
    if (
      this.#target === undefined ||
      this.#recompute.isPending ||
      this.#children.isUndecided ||
      this.#members.isAnyEntering ||
      this.#members.leaving.size > 0
    )
      return false;
    if (size !== this.#target.size) return false;
    for (const [id, { memberId }] of this.#group?.owners ?? []) if (this.#target.get(id) !== memberId) return false;
    return true;
  }

  session(memberId: string): MemberSession | undefined {
    return this.#members.session(memberId);
  }

  /**
   * Adds a member that asks to enter.
   *
   * @throws QuireError INCONSISTENT_GROUP, MEMBER_FENCED; later refusals end the stream
   */
  enter(entering: EnteringMember, strategy: AssignmentStrategy | undefined): void {
    const { member, holding } = entering;
    const isBegun = (this.#group?.members.size ?? 0) > 0 || this.#members.isAnyEntering;
    if (strategy !== undefined && isBegun && strategy !== this.#strategy)
      throw inconsistentStrategy(this.name, strategy, this.#strategy);
    const refusal = filterRefusal(this.name, entering.filter, this.#group, this.#members.firstEntering);
    if (refusal !== undefined) throw refusal;
    const successor = successorOf(this.#group, member);
    // A member that still holds partitions was replaced while it was disconnected, and is refused. A member that holds
    // none is usually new, and may replace the successor.
    if (successor !== undefined && holding.length > 0) throw fenced(this.name, member.memberId, successor);
    if (strategy !== undefined) this.#strategy = strategy;
    this.#children.entered({ commitsAhead: entering.commitsAhead === true });
    this.#members.enter(entering);
    this.#admit();
    this.#pump();
  }

  heartbeat(memberId: string, stream: MemberStream): void {
    this.#members.heartbeat(memberId, stream);
  }

  holds(memberId: string, stream: MemberStream, version: number, holding: ReadonlySet<ReplicaSetId>): void {
    this.#members.holds(memberId, stream, version, holding);
    this.#pump();
  }

  leave(memberId: string, stream: MemberStream): void {
    this.#members.leave(memberId, stream);
    this.#pump();
  }

  lost(memberId: string, stream: MemberStream): void {
    this.#members.lost(memberId, stream);
    this.#pump();
  }

  /**
   * Begins to remove members whose session has ended. Returns the time at which the next session may end. `lateMs` is
   * the time for which this broker could not receive heartbeats. `nowMs` and the result are times on the monotonic
   * clock.
   */
  expire(nowMs: number, lateMs: number): number {
    const nextMs = this.#members.expire(nowMs, lateMs);
    if (this.#recompute.isDue) this.#pump();
    return nextMs;
  }

  /** Continues from the group's state in the metadata, if it is newer than the known one. */
  viewChanged(): void {
    const group = this.#parts.groups.group(this.name);
    // This broker's own changes may arrive here only after their answers. They are then not newer than the known state.
    if (this.#running || this.#closed || !isNewer(group, this.#group, this.#parts.groups.newestGeneration)) return;
    // `#adopt` may end streams, whose callbacks call this object. `#running` delays the next step until the new state
    // is complete.
    this.#running = true;
    this.#adopt(group);
    this.#running = false;
    this.#pump();
  }

  /** Computes the target again after a subscribed topic was created, changed or deleted. */
  topicsChanged(): void {
    this.#recompute.now();
    this.#pump();
  }

  /** Makes `successor` the coordinator in the metadata. Then ends all streams, even if that change fails. */
  async handOver(successor: NodeId | undefined): Promise<void> {
    this.#isEnding = true;
    this.#wake?.();
    const { admin, clock, time } = this.#parts;
    while (this.#running) await delay(clock, 5);
    if (this.#closed) return;
    this.#closed = true;
    const group = this.#group;
    try {
      if (group !== undefined && group.members.size > 0 && successor !== undefined) {
        const { version, strategy } = group;
        await admin.changeGroup(
          { group: this.name, version, coordinator: successor, strategy, nowMs: time.now().latestMs },
          group,
        );
      }
    } finally {
      this.end(successor);
    }
  }

  /** Ends all streams, and refers the members to the new coordinator if it is known. */
  end(coordinator: NodeId | undefined): void {
    this.#closed = true;
    this.#recompute.cancel();
    this.#children.clear();
    this.#wake?.();
    this.#members.end(notCoordinator(this.#parts.view, this.name, coordinator));
    this.#parts.ended(this);
  }

  #pump(): void {
    if (this.#running || this.#closed) return;
    this.#running = true;
    this.#run().catch((error: unknown) => {
      // Refusals are handled in the loop. Any other error is a bug. It is thrown outside the promise, so that it stops
      // the process.
      this.#parts.clock.soon(() => {
        throw error;
      });
    });
  }

  async #run(): Promise<void> {
    while (!this.#closed && !this.#isEnding) {
      if (this.#recompute.isDue) await this.#computeTarget();
      // New partitions that do not fit into the metadata must not prevent a takeover or the removal of a member.
      const change =
        (this.#wasTooLarge ? this.#plan({ isMetadataFull: true }) : undefined) ?? this.#plan({ isMetadataFull: false });
      if (change !== undefined) await this.#change(change);
      else if (!this.#recompute.isDue) break;
    }
    this.#running = false;
    this.#members.removed([...this.#members.leaving].filter((memberId) => this.#group?.members.has(memberId) !== true));
    this.viewChanged();
    this.#endIfEmpty();
  }

  #endIfEmpty(): void {
    if (
      this.#running ||
      this.#closed ||
      this.#isEnding ||
      this.#members.isAnyEntering ||
      (this.#group?.members.size ?? 0) > 0
    )
      return;
    this.#closed = true;
    this.#recompute.cancel();
    this.#children.clear();
    this.#parts.ended(this);
  }

  /** Computes the target assignment for all members that are not leaving. */
  async #computeTarget(): Promise<void> {
    const { lane, view, rebalances } = this.#parts;
    this.#recompute.taken();
    const group = this.#group;
    const members = [...(group?.members.values() ?? [])].filter(({ memberId }) => !this.#members.leaving.has(memberId));
    const stays = new Set(members.map(({ memberId }) => memberId));
    const former = this.#target;
    // A partition that is being moved counts as owned by its next owner. Otherwise the new target could give it to a
    // third member during the move.
    const owner = (id: ReplicaSetId): string | undefined => {
      const next = former?.get(id);
      return next !== undefined && stays.has(next) ? next : group?.owners.get(id)?.memberId;
    };
    const input = await runSliced(lane, assignmentInput(members, view.topics(), owner));
    if (this.#closed) return;
    const target = await runSliced(lane, assignWithout(this.#children.among(input.topics), this.#strategy, input));
    this.#target = target;
    if (isMoved(target, owner)) rebalances.add();
    this.#sendAssignments();
  }

  #plan({ isMetadataFull }: { readonly isMetadataFull: boolean }): GroupChange | undefined {
    const { view, time } = this.#parts;
    return planChange({
      name: this.name,
      group: this.#group,
      coordinator: view.self,
      strategy: this.#strategy,
      filter: this.#members.firstEntering?.filter ?? undefined,
      nowMs: time.now().latestMs,
      leaving: this.#members.leaving,
      entering: this.#members.entering,
      target: this.#target,
      isMetadataFull,
      releasing: this.#releasing(),
      mayHold: (memberId, id) => this.#members.session(memberId)?.mayHold(id) ?? true,
      topicOf: (id) => view.partitionOf(id)?.topic.name,
    });
  }

  async #change(change: GroupChange): Promise<void> {
    const { left = [], entered = [] } = change;
    let group: GroupInfo;
    try {
      group = await this.#members.whileRemoving(left, () => this.#parts.admin.changeGroup(change, this.#group));
    } catch (thrown) {
      if (change.released !== undefined) this.#unsettled = { version: change.version, released: change.released };
      return this.#refused(toQuireError(thrown), entered);
    }
    if (this.#closed) return;
    this.#members.removed(left);
    this.#wasTooLarge = false;
    this.#backoff.reset();
    this.#adopt(group);
  }

  /**
   * Continues from the current metadata after a refused change or an unknown outcome. Each change contains the version
   * of the group that it is based on, so no change is applied twice.
   */
  async #refused(error: QuireError, entered: readonly GroupMemberInfo[]): Promise<void> {
    if (this.#closed) return;
    if (error.reason === "QUOTA_EXCEEDED") this.#wasTooLarge = true;
    if (error.retry === "never" || error.reason === "QUOTA_EXCEEDED") this.#members.refuse(entered, error);
    if (error.reason !== "CONFLICT")
      this.#parts.logger.warn({ group: this.name, why: error.message }, "a change to a consumer group was refused");
    const { groups, clock } = this.#parts;
    const group = groups.group(this.name);
    if (error.reason !== "CONFLICT" || (group?.version ?? 0) <= (this.#group?.version ?? 0)) {
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
        clock.after(this.#backoff.next(), resolve);
      });
    }
    if (this.#closed) return;
    const now = groups.group(this.name);
    if (isNewer(now, this.#group, groups.newestGeneration)) this.#adopt(now);
    this.#recompute.now();
  }

  #adopt(group: GroupInfo | undefined): void {
    const before = this.#group;
    this.#group = group;
    const refusal = protocolRefusal(group, undefined);
    if (refusal !== undefined) {
      this.#members.end(refusal);
      this.end(undefined);
      return;
    }
    if (group !== undefined && isOthers(group, before, this.#parts.view)) return this.end(group.coordinator);
    if (group !== undefined && group.members.size > 0) this.#strategy = group.strategy;
    // The offsets of an empty group can be reset.
    else this.#children.clear();
    const hasJoined = [...(group?.members.values() ?? [])].some(
      (member) => before?.members.get(member.memberId) !== member,
    );
    const hasLeft = [...(before?.members.keys() ?? [])].some((memberId) => group?.members.has(memberId) !== true);
    const hasReleased = [...(before?.owners.keys() ?? [])].some((id) => group?.owners.has(id) !== true);
    if (hasLeft || hasReleased) this.#recompute.now();
    else if (hasJoined) this.#recompute.soon();
    this.#members.update(group, before);
    this.#members.refuseOtherFilters(group);
    this.#admit();
    this.#sendAssignments();
  }

  #admit(): void {
    if (this.#group?.coordinator === this.#parts.view.self)
      this.#members.admit(this.#group, this.#strategy, this.#offeredTarget());
  }

  #sendAssignments(): void {
    if (this.#group?.coordinator === this.#parts.view.self)
      this.#members.sendAssignments(this.#group, this.#offeredTarget());
  }

  /** Returns the partitions of a failed change that may still commit. Their former owners must not get them back. */
  #releasing(): ReadonlySet<ReplicaSetId> {
    return new Set(this.#unsettled?.version === this.#group?.version ? this.#unsettled?.released : []);
  }

  #offeredTarget(): TargetAssignment | undefined {
    const releasing = this.#releasing();
    if (releasing.size === 0 || this.#target === undefined) return this.#target;
    return new Map([...this.#target].filter(([id]) => !releasing.has(id)));
  }
}

/** Whether a target assignment gives a partition to a member other than its present owner. */
function isMoved(target: TargetAssignment, owner: (id: ReplicaSetId) => string | undefined): boolean {
  for (const [id, memberId] of target) if (owner(id) !== memberId) return true;
  return false;
}
