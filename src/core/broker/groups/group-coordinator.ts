import type { ReplicaSetId } from "../../../base/ids.ts";
import type { Clock, ClusterTime, Counter, Logger, Metrics, Timer } from "../../../base/ports.ts";
import { leaderUnknown, metadataNotRead } from "../../../base/refusals.ts";
import type { Lane } from "../../../base/scheduler/scheduler.ts";
import {
  type AssignmentStrategy,
  type GroupInfo,
  type GroupMemberInfo,
  type GroupsAdmin,
  type GroupsView,
  protocolRefusal,
} from "../../cluster/group-info.ts";
import type { ClusterView, TopicInfo, ViewChange } from "../../cluster/view.ts";
import { subscribesTo } from "./assignment-input.ts";
import { chooseCoordinator, mayCoordinate } from "./choose-coordinator.ts";
import { notCoordinator } from "./group-errors.ts";
import type { MemberFilter } from "./group-filter.ts";
import { GroupRunner } from "./group-runner.ts";
import type { MemberStream } from "./member-session.ts";
import { SessionTimer } from "./session-timer.ts";
import type { FindReadable } from "./waiting-children.ts";

export interface CoordinatorOptions {
  readonly view: ClusterView;
  readonly groups: GroupsView;
  readonly admin: GroupsAdmin;
  readonly clock: Clock;
  /** For the computation of assignments. */
  readonly lane: Lane;
  readonly time: ClusterTime;
  readonly logger: Logger;
  readonly metrics: Metrics;
  readonly findReadable: FindReadable;
}

export interface MemberRequest {
  readonly group: string;
  readonly member: GroupMemberInfo;
  /** The strategy that the member requests; undefined to use the group's current one. */
  readonly strategy: AssignmentStrategy | undefined;
  readonly filter?: MemberFilter;
  /** Whether the member commits records before it has handled them. */
  readonly commitsAhead?: boolean;
  /** The partitions that the member still holds from an earlier stream. */
  readonly holding: readonly ReplicaSetId[];
}

/** The functions with which the stream of a member reports its events. */
export interface MemberHandle {
  /** Reports that the member has sent a message of any kind. */
  heartbeat(): void;
  /** Reports the partitions that the member holds, and the `version` of the newest assignment that it has received. */
  holds(version: number, holding: ReadonlySet<ReplicaSetId>): void;
  leave(): void;
  /** Reports that the stream has ended. */
  lost(): void;
}

/**
 * The time after which the controller takes over a group whose coordinator is down. If a member enters at another
 * broker earlier, that broker takes the group over immediately.
 */
const TAKE_OVER_MS = 2_000;
const HAND_OVER_MS_MAX = 2_000;
const HAND_OVERS_AT_ONCE = 16;
/**
 * The time without a controller after which this broker stops coordinating groups. An election normally takes less
 * time.
 */
const CUT_OFF_MS = 5_000;

/**
 * The groups that this broker coordinates. A group is added when a member enters, when the metadata names this broker
 * as its coordinator, or when this broker is the controller and takes the group over.
 */
export class GroupCoordinator {
  readonly #options: CoordinatorOptions;
  readonly #runners = new Map<string, GroupRunner>();
  readonly #protocols = new Set<string>();
  readonly #sessions: SessionTimer;
  readonly #rebalances: Counter;
  readonly #unwatch: readonly (() => void)[];
  /** Groups that have changed in the metadata since the last check. */
  readonly #changed = new Set<string>();
  /** The topics at the last check. Undefined while changes are missed. */
  #topics: Map<string, TopicInfo> | undefined;
  /** The live brokers and the controller at the last check. */
  #alive = "";
  #takeOver: Timer | undefined;
  #cutOff: Timer | undefined;
  /** Whether this broker has had no controller for `CUT_OFF_MS`. */
  #isCutOff = false;
  #closed = false;

  constructor(options: CoordinatorOptions) {
    const { view, groups, clock } = options;
    this.#options = options;
    this.#rebalances = options.metrics.counter("quire_group_rebalances_total", {});
    this.#sessions = new SessionTimer(clock, (nowMs, lateMs) => {
      let nextMs = Number.POSITIVE_INFINITY;
      for (const runner of [...this.#runners.values()]) nextMs = Math.min(nextMs, runner.expire(nowMs, lateMs));
      return nextMs;
    });
    this.#unwatch = [
      groups.watchGroups((names) => this.#groupsChanged(names)),
      view.watch((change) => this.#viewChanged(change)),
    ];
    this.#viewChanged();
  }

  /** Declares that this build coordinates the groups of a protocol. Must be called before the metadata is read. */
  addProtocol(protocol: string): void {
    this.#protocols.add(protocol);
  }

  /** Returns the runner of a group. Undefined while this broker does not coordinate the group. */
  runner(name: string): GroupRunner | undefined {
    return this.#runners.get(name);
  }

  /**
   * Checks that this broker may coordinate the group.
   *
   * @throws QuireError NOT_COORDINATOR, NOT_READY, LEADER_UNKNOWN, SHUTTING_DOWN, INCONSISTENT_GROUP
   */
  check(name: string): void {
    const { view, groups } = this.#options;
    if (!view.ready) throw metadataNotRead(view.self);
    if (this.#isCutOff) throw leaderUnknown(view.self, "the cluster's metadata");
    const refusal = protocolRefusal(groups.group(name), undefined);
    if (refusal !== undefined) throw refusal;
    if (this.#closed) throw notCoordinator(view, name, chooseCoordinator(view, name, groups.group(name), view.self));
    const coordinator = chooseCoordinator(view, name, this.#runners.get(name)?.group ?? groups.group(name));
    if (coordinator !== view.self) throw notCoordinator(view, name, coordinator);
  }

  /**
   * Adds a member that asks to enter its group.
   *
   * @throws QuireError as `check`, MEMBER_FENCED; later refusals end the stream
   */
  enter(
    { group: name, member, strategy, filter, holding, commitsAhead }: MemberRequest,
    stream: MemberStream,
  ): MemberHandle {
    this.check(name);
    const runner = this.#run(name);
    runner.enter({ member, stream, filter, holding, commitsAhead }, strategy);
    const { memberId } = member;
    return {
      heartbeat: () => runner.heartbeat(memberId, stream),
      holds: (version, partitions) => runner.holds(memberId, stream, version, partitions),
      leave: () => runner.leave(memberId, stream),
      lost: () => runner.lost(memberId, stream),
    };
  }

  /**
   * Hands all groups over to other brokers, so that their members can enter there immediately. Ends the remaining
   * streams after `HAND_OVER_MS_MAX` at the latest.
   */
  async close(): Promise<void> {
    if (this.#closed) return;
    this.#closed = true;
    for (const unwatch of this.#unwatch) unwatch();
    this.#sessions.stop();
    this.#takeOver?.cancel();
    this.#cutOff?.cancel();
    const { view, clock, logger } = this.#options;
    const left = [...this.#runners.values()];
    const workers = Array.from({ length: Math.min(HAND_OVERS_AT_ONCE, left.length) }, async () => {
      for (let runner = left.pop(); runner !== undefined; runner = left.pop()) {
        const successor = chooseCoordinator(view, runner.name, undefined, view.self);
        await runner
          .handOver(successor)
          .catch((error: unknown) =>
            logger.warn(
              { group: runner?.name, error },
              "could not transfer the coordination of a consumer group to another broker",
            ),
          );
      }
    });
    let timer: Timer | undefined;
    const timeout = new Promise<void>((resolve) => {
      timer = clock.after(HAND_OVER_MS_MAX, resolve);
    });
    await Promise.race([Promise.all(workers), timeout]);
    timer?.cancel();
    this.#endAll();
  }

  #run(name: string): GroupRunner {
    let runner = this.#runners.get(name);
    if (runner === undefined) {
      const { view, groups, admin, clock, lane, time, logger, findReadable } = this.#options;
      runner = new GroupRunner(name, {
        view,
        groups,
        admin,
        clock,
        lane,
        time,
        logger,
        findReadable,
        rebalances: this.#rebalances,
        ended: (ended) => {
          if (this.#runners.get(ended.name) === ended) this.#runners.delete(ended.name);
          const group = groups.group(ended.name);
          if (group !== undefined && isOrphan(group, view)) this.#takeOverSoon();
        },
        due: (dueMs) => this.#sessions.arm(dueMs),
      });
      this.#runners.set(name, runner);
    }
    return runner;
  }

  /**
   * Schedules a check of the changed groups. They are not checked immediately, because the metadata calls this function
   * while it applies a command.
   */
  #groupsChanged(names: readonly string[]): void {
    if (this.#changed.size === 0) this.#options.clock.soon(() => this.#checkChanged());
    for (const name of names) this.#changed.add(name);
  }

  #checkChanged(): void {
    const names = [...this.#changed];
    this.#changed.clear();
    const { view, groups } = this.#options;
    if (this.#closed || this.#isPaused) return;
    for (const name of names) {
      const runner = this.#runners.get(name);
      const group = groups.group(name);
      if (runner !== undefined) runner.viewChanged();
      else if (isOwn(group, view)) this.#run(name);
      else if (group !== undefined && isOrphan(group, view)) this.#takeOverSoon();
    }
  }

  get #isPaused(): boolean {
    const { view } = this.#options;
    return !view.ready || this.#isCutOff || !mayCoordinate(view, view.self);
  }

  #viewChanged(change?: ViewChange): void {
    const { view, groups } = this.#options;
    if (this.#closed) return;
    this.#checkController();
    if (this.#isPaused) return this.#pause();
    this.#checkTopics(change);
    const ids = view
      .brokers()
      .map(({ nodeId }) => nodeId)
      .filter((nodeId) => mayCoordinate(view, nodeId));
    const alive = `${ids.join()} of ${view.controller}`;
    if (alive === this.#alive) return;
    const isFirst = this.#alive === "";
    this.#alive = alive;
    // After a restart or `#pause`, this broker continues with those of its groups that no other broker has taken over.
    if (isFirst) for (const group of groups.groups()) if (isOwn(group, view)) this.#run(group.name);
    this.#takeOverSoon();
  }

  /**
   * Stops coordinating groups if this broker has no controller for `CUT_OFF_MS`. Without a controller, the broker does
   * not learn that others have taken over its groups, so the members must look for their coordinator elsewhere.
   */
  #checkController(): void {
    const { view, clock } = this.#options;
    if (view.controller === undefined) {
      this.#cutOff ??= clock.after(CUT_OFF_MS, () => {
        this.#isCutOff = true;
        this.#pause();
      });
      return;
    }
    this.#cutOff?.cancel();
    this.#cutOff = undefined;
    this.#isCutOff = false;
  }

  /**
   * Ends all streams without changing the metadata, so that members keep their partitions when they enter again. Called
   * after `CUT_OFF_MS` without a controller, and while this broker's disk is sick. Also called while its replica of the
   * metadata is rebuilt after damage, because existing groups and topics may then be missing from the view.
   */
  #pause(): void {
    this.#endAll();
    this.#alive = "";
    this.#topics = undefined;
  }

  #endAll(): void {
    for (const runner of [...this.#runners.values()]) runner.end(undefined);
  }

  #takeOverSoon(): void {
    if (this.#closed) return;
    this.#takeOver?.cancel();
    this.#takeOver = this.#options.clock.after(TAKE_OVER_MS, () => this.#takeOverOrphans());
  }

  /**
   * Takes over all groups whose coordinator is down, so that the sessions of silent members end. Only the controller
   * does this, because a coordinator cannot change its groups without a connection to the controller. A coordinator
   * that has only lost its connection to another broker continues.
   */
  #takeOverOrphans(): void {
    const { view, groups } = this.#options;
    if (this.#closed || view.controller !== view.self || !mayCoordinate(view, view.self)) return;
    for (const group of groups.groups()) {
      if (isOrphan(group, view)) this.#run(group.name);
      else if (group.protocol !== undefined && !this.#protocols.has(group.protocol)) this.#evict(group);
    }
  }

  /** Removes the members of a protocol that this build lacks. Nothing else would, and they would block their group. */
  #evict(group: GroupInfo): void {
    const { admin, time } = this.#options;
    const { name, version, coordinator, strategy, members } = group;
    if (members.size === 0) return;
    const left = [...members.keys()];
    admin
      .changeGroup({ group: name, version, coordinator, strategy, nowMs: time.now().latestMs, left }, group)
      .catch(() => this.#takeOverSoon());
  }

  /** Notifies the groups whose members subscribe to a topic that was created, deleted or given more partitions. */
  #checkTopics(change: ViewChange | undefined): void {
    const { view } = this.#options;
    const known = this.#topics ?? new Map<string, TopicInfo>();
    const isComplete = this.#topics !== undefined && change !== undefined && !change.all;
    this.#topics = known;
    const candidates = isComplete
      ? change.topics
      : new Set([...known.keys(), ...view.topics().map(({ name }) => name)]);
    const names: string[] = [];
    for (const name of candidates) {
      const former = known.get(name);
      const now = view.topic(name);
      if (now === undefined) known.delete(name);
      else known.set(name, now);
      if (former?.topicId !== now?.topicId || former?.partitions !== now?.partitions) names.push(name);
    }
    if (names.length === 0) return;
    for (const runner of this.#runners.values()) if (isSubscribed(runner.group, names)) runner.topicsChanged();
  }
}

/** A group without members needs no coordination, and a protocol coordinates its own groups. */
const isCoordinated = ({ members, protocol }: GroupInfo): boolean => members.size > 0 && protocol === undefined;

/** Whether this broker must coordinate the group. */
const isOwn = (group: GroupInfo | undefined, view: ClusterView): boolean =>
  group !== undefined && group.coordinator === view.self && isCoordinated(group);

const isOrphan = (group: GroupInfo, view: ClusterView): boolean =>
  isCoordinated(group) && !mayCoordinate(view, group.coordinator);

/** Whether a member subscribes to one of the topics. Equal subscriptions are checked only once. */
function isSubscribed(group: GroupInfo | undefined, topics: readonly string[]): boolean {
  const checked = new Set<string>();
  for (const member of group?.members.values() ?? []) {
    const key = `${member.pattern} ${member.topics.join(" ")}`;
    if (checked.has(key)) continue;
    checked.add(key);
    if (topics.some((topic) => subscribesTo(member, topic))) return true;
  }
  return false;
}
