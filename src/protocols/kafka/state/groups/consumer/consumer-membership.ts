import { QuireError } from "../../../../../base/errors.ts";
import { kafkaGroupLimits } from "../../../../../base/limits.ts";
import { runSliced } from "../../../../../base/scheduler/sliced.ts";
import { SessionTimer } from "../../../../../core/broker/groups/session-timer.ts";
import type { TopicPartition } from "../../../../../core/cluster/view.ts";
import type { ChildWaits } from "../child-waits.ts";
import { type Reader, shortClientId } from "../fetch-progress.ts";
import type { Committer, KafkaGroupDescription, KafkaGroupState, Refusal } from "../kafka-groups-port.ts";
import type { Membership, MembershipHost } from "../membership.ts";
import type { StoredMembership } from "../stored-group.ts";
import { AWAY, type ConsumerGroup, EMPTY_GROUP, subscriptionOf } from "./consumer-group.ts";
import {
  type Accepted,
  type Decided,
  type Heartbeat,
  heartbeats,
  identify,
  mayCommit,
  removeMembers,
  senderNames,
} from "./heartbeat.ts";
import { MemberDeadlines } from "./member-deadlines.ts";
import { isSameSet, type PartitionSet, union } from "./partition-set.ts";
import type { Topics } from "./retarget.ts";
import { bytesOf, changeOf, groupFrom, PROTOCOL_TYPE } from "./stored-form.ts";

export interface HeartbeatAnswer {
  readonly epoch: number;
  /** Undefined if the member knows its partitions. */
  readonly assigned: PartitionSet | undefined;
  readonly intervalMs: number;
}

/**
 * Heartbeats that wait together. With a turn for each, a thousand members that start would cause a thousand assignments
 * and writes, one after another.
 */
interface SharedTurn {
  readonly requests: Heartbeat[];
  readonly senders: Set<string>;
  readonly outcomes: Promise<Decided["outcomes"] | Refusal>;
}

/** Kafka's defaults have this ratio: a session of 45 seconds, and a heartbeat every 5. */
const HEARTBEATS_PER_SESSION = 9;
const INTERVAL_MS_MAX = 5_000;
/** A member that waits for partitions asks more often, because nobody reads them once they are released. */
const WAITING_INTERVAL_MS = 500;
const CHECK_MS = 1_000;
const HEARTBEATS_PER_TURN_MAX = 250;

const CLOSED: Refusal = { refusal: "NOT_COORDINATOR" };

/** Runs the state machine of one group. Changes take turns, and each is stored before a member is answered. */
export class ConsumerMembership implements Membership {
  readonly type = "consumer";
  readonly protocolType = PROTOCOL_TYPE;
  readonly waits: ChildWaits;
  readonly #host: MembershipHost;
  readonly #deadlines = new MemberDeadlines();
  readonly #timer: SessionTimer;
  assignedMs: number;
  #group: ConsumerGroup;
  #bytes: number;
  /** Whether the log may differ from `#group`, because the outcome of a write is unknown. */
  #isUncertain = false;
  #lastTurn: Promise<unknown> = Promise.resolve();
  #turns = 0;
  /** The last turn, if it is one of heartbeats and has not begun. */
  #gathering: SharedTurn | undefined;
  #isCheckWaiting = false;
  #isClosed = false;

  constructor(host: MembershipHost, stored: StoredMembership | undefined) {
    this.#host = host;
    this.waits = host.waits;
    this.assignedMs = host.clock.monotonicMs();
    this.#group = stored === undefined ? EMPTY_GROUP : groupFrom(stored);
    this.#bytes = bytesOf(this.#group);
    this.#timer = new SessionTimer(host.clock, (nowMs, lateMs) => {
      if (lateMs > 0) this.#deadlines.postpone(lateMs, nowMs);
      this.#check();
      // The timer also runs while a check waits for its turn, because only a late timer shows that the broker was
      // blocked.
      return this.#nextCheckMs();
    });
    this.#timer.arm(this.#nextCheckMs());
  }

  get group(): ConsumerGroup {
    return this.#group;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get isIdle(): boolean {
    return this.#group.members.size === 0 && this.#turns === 0;
  }

  get state(): KafkaGroupState {
    const { members, epoch } = this.#group;
    if (members.size === 0) return "Empty";
    const isSettled = [...members.values()].every(
      ({ holding, target }) =>
        holding.epoch === AWAY || (holding.epoch === epoch && isSameSet(holding.assigned, target)),
    );
    return isSettled ? "Stable" : "Reconciling";
  }

  /** @throws QuireError if this broker no longer leads, or if the outcome of a write is unknown */
  async heartbeat(request: Heartbeat): Promise<HeartbeatAnswer | Refusal> {
    const { clock, settings } = this.#host;
    // A member must not expire while its heartbeat waits for its turn.
    if (this.#group.members.get(request.memberId)?.holding.epoch === request.epoch)
      this.#deadlines.heard(request.memberId, clock.monotonicMs());
    const turn = this.#turnFor(senderNames(request));
    const at = turn.requests.push(request) - 1;
    const outcomes = await turn.outcomes;
    const outcome = "refusal" in outcomes ? outcomes : (outcomes[at] as Accepted | Refusal);
    if ("refusal" in outcome) return outcome;
    const usualMs = Math.min(INTERVAL_MS_MAX, Math.ceil(settings.sessionTimeoutMs / HEARTBEATS_PER_SESSION));
    return {
      epoch: outcome.epoch,
      assigned: outcome.assigned,
      intervalMs: outcome.isWaiting ? Math.min(usualMs, WAITING_INTERVAL_MS) : usualMs,
    };
  }

  /**
   * Removes members for an administrator. Returns one outcome for each name, or a refusal of the whole request.
   *
   * @throws QuireError as `heartbeat`
   */
  leave(names: readonly Pick<Committer, "memberId" | "instanceId">[]): Promise<(Refusal | undefined)[] | Refusal> {
    return this.#inTurn(async () => {
      const found = names.map((name) => identify(this.#group, name));
      const refusal = await this.#remove(found.filter((each) => typeof each === "string"));
      return refusal ?? found.map((each) => (typeof each === "string" ? undefined : each));
    });
  }

  subscribedTopics(): ReadonlySet<string> {
    return new Set([...this.#group.members.values()].flatMap(({ profile }) => subscriptionOf(this.#group, profile)));
  }

  readers(clientId?: string): Reader[] {
    const nowMs = this.#host.clock.monotonicMs();
    const members = [...this.#group.members].filter(
      ([, { profile }]) => clientId === undefined || shortClientId(profile.clientId) === clientId,
    );
    if (members.length === 0) return [];
    const named = namerOf(this.#group);
    return members.map(([memberId, { profile, holding }]) => ({
      memberId,
      clientId: profile.clientId,
      clientHost: profile.clientHost,
      silentMs: this.#deadlines.silentMs(memberId, nowMs),
      partitions: named(union([holding.assigned, holding.revoked])),
    }));
  }

  checkCommit({ memberId, instanceId, generation, isTransactional }: Committer): Refusal | undefined {
    // Producers of old clients send the offsets of a transaction without a member.
    if (isTransactional && memberId === "" && instanceId === null && generation < 0) return undefined;
    const refusal = this.checkFetch({ memberId, epoch: generation });
    // Producers know only the errors of classic groups.
    return isTransactional && refusal?.refusal === "STALE_MEMBER_EPOCH" ? { refusal: "ILLEGAL_GENERATION" } : refusal;
  }

  checkFetch({ memberId, epoch }: { readonly memberId: string; readonly epoch: number }): Refusal | undefined {
    const member = this.#group.members.get(memberId);
    if (member === undefined) return { refusal: "UNKNOWN_MEMBER_ID" };
    return mayCommit(member.holding, epoch) ? undefined : { refusal: "STALE_MEMBER_EPOCH" };
  }

  describe(): Pick<KafkaGroupDescription, "protocol" | "generation" | "members"> {
    const { clock, settings } = this.#host;
    const group = this.#group;
    const named = namerOf(group);
    const members = [...group.members].map(([memberId, { profile, holding }]) => ({
      memberId,
      instanceId: profile.instanceId === "" ? null : profile.instanceId,
      clientId: profile.clientId,
      clientHost: profile.clientHost,
      topics: [...new Set(subscriptionOf(group, profile))],
      partitions: named(union([holding.assigned, holding.revoked])),
      sessionTimeoutMs: settings.sessionTimeoutMs,
      silentMs: this.#deadlines.silentMs(memberId, clock.monotonicMs()),
    }));
    return { protocol: group.assignor, generation: group.epoch, members };
  }

  close(): void {
    this.#isClosed = true;
    this.#timer.stop();
  }

  #turnFor(senders: readonly string[]): SharedTurn {
    const last = this.#gathering;
    if (
      last !== undefined &&
      last.requests.length < HEARTBEATS_PER_TURN_MAX &&
      !senders.some((name) => last.senders.has(name))
    ) {
      for (const name of senders) last.senders.add(name);
      return last;
    }
    const requests: Heartbeat[] = [];
    const outcomes = this.#inTurn(() => {
      if (this.#gathering?.requests === requests) this.#gathering = undefined;
      return this.#decide(requests);
    });
    this.#gathering = { requests, senders: new Set(senders), outcomes };
    return this.#gathering;
  }

  async #decide(requests: readonly Heartbeat[]): Promise<Decided["outcomes"]> {
    const { clock, lane } = this.#host;
    const checked = this.#checkChildren(requests.flatMap(({ profile }) => profile.topics ?? []));
    if (checked !== undefined) await checked;
    const { group, outcomes } = await runSliced(lane, heartbeats(this.#group, requests, this.#topics));
    const accepted = requests.filter((_, at) => !("refusal" in (outcomes[at] as Accepted | Refusal)));
    const refusal =
      accepted.length === 0
        ? undefined
        : await this.#change(group, { mayGrow: accepted.every(({ epoch }) => epoch < 0) });
    if (refusal === undefined) {
      for (const { memberId } of accepted) this.#deadlines.heard(memberId, clock.monotonicMs());
      return outcomes;
    }
    if (requests.length === 1 || this.#isClosed) return requests.map(() => refusal);
    // A limit must refuse only the heartbeats that need the room.
    const half = requests.length >> 1;
    return [...(await this.#decide(requests.slice(0, half))), ...(await this.#decide(requests.slice(half)))];
  }

  #checkChildren(newTopics: readonly string[]): Promise<void> | undefined {
    const { members, topics } = this.#group;
    if (members.size === 0) this.waits.clear();
    const owned = () => Array.from(members.values(), ({ target }) => target).flatMap(namerOf(this.#group));
    return this.waits.check(newTopics.length === 0 ? topics.keys() : new Set([...topics.keys(), ...newTopics]), {
      owned,
    });
  }

  /** The number of a topic's partitions changes with each release of a child, which makes the targets outdated. */
  readonly #topics: Topics = {
    topic: (name) => {
      const topic = this.#host.view.topic(name);
      if (topic?.growths === undefined) return topic;
      const assignments = topic.assignments.filter(({ partition }) => !this.waits.isHeld({ topic: name, partition }));
      return { name, topicId: topic.topicId, partitions: assignments.length, assignments };
    },
  };

  #inTurn<Result>(run: () => Promise<Result>): Promise<Result | Refusal> {
    this.#turns += 1;
    this.#gathering = undefined;
    const result = this.#lastTurn.then<Result | Refusal>(() => (this.#isClosed ? CLOSED : run()));
    const ended = (): void => {
      this.#turns -= 1;
      this.#timer.arm(this.#nextCheckMs());
    };
    this.#lastTurn = result.then(ended, ended);
    return result;
  }

  /** @param mayGrow true for a removal, which the limits of the group must not prevent */
  async #change(next: ConsumerGroup, { mayGrow }: { readonly mayGrow: boolean }): Promise<Refusal | undefined> {
    if (this.#isClosed) return CLOSED;
    const before = { group: this.#group, bytes: this.#bytes, isUncertain: this.#isUncertain };
    if (next === before.group && !before.isUncertain) return undefined;
    const bytes = bytesOf(next);
    const tooLarge =
      mayGrow || bytes <= before.bytes ? undefined : (checkSize(bytes) ?? this.#host.checkRoom(bytes - before.bytes));
    if (tooLarge !== undefined) return tooLarge;
    // From here on, commits are checked against the new state, because they follow it in the log.
    [this.#group, this.#bytes, this.#isUncertain] = [next, bytes, true];
    this.assignedMs = this.#host.clock.monotonicMs();
    const refusal = await this.#host.save(
      changeOf(before.isUncertain || before.group === EMPTY_GROUP ? undefined : before.group, next),
    );
    if (refusal === undefined) this.#isUncertain = false;
    else [this.#group, this.#bytes, this.#isUncertain] = [before.group, before.bytes, before.isUncertain];
    return refusal;
  }

  #nextCheckMs(): number {
    return this.#group.members.size === 0 && !this.#isUncertain
      ? Number.POSITIVE_INFINITY
      : this.#host.clock.monotonicMs() + CHECK_MS;
  }

  #check(): void {
    if (this.#isCheckWaiting) return;
    this.#isCheckWaiting = true;
    this.#inTurn(() => this.#removeOverdue()).catch((thrown: unknown) => {
      if (!(thrown instanceof QuireError)) throw thrown;
      this.#host.logger.debug({ why: thrown.message }, "could not store the members of a group; trying again");
    });
  }

  async #removeOverdue(): Promise<void> {
    const { clock, logger, settings } = this.#host;
    this.#isCheckWaiting = false;
    const overdue = this.#deadlines.overdue(this.#group, {
      nowMs: clock.monotonicMs(),
      sessionTimeoutMs: settings.sessionTimeoutMs,
    });
    if ((await this.#remove(overdue.map(({ memberId }) => memberId))) !== undefined) return;
    for (const { memberId, timeout } of overdue)
      logger.info({ memberId }, `removed a member after its ${timeout} timeout`);
  }

  async #remove(memberIds: readonly string[]): Promise<Refusal | undefined> {
    // A new coordinator must first learn which children the members have, or it would take them away.
    if (memberIds.length > 0) await this.#checkChildren([]);
    const next =
      memberIds.length === 0
        ? this.#group
        : await runSliced(this.#host.lane, removeMembers(this.#group, memberIds, this.#topics));
    return await this.#change(next, { mayGrow: true });
  }
}

function namerOf({ topics }: ConsumerGroup): (set: PartitionSet) => TopicPartition[] {
  const names = new Map([...topics.values()].map(({ topicId, name }) => [topicId, name]));
  return (set) =>
    Object.entries(set).flatMap(([topicId, partitions]) => {
      const topic = names.get(topicId);
      return topic === undefined ? [] : partitions.map((partition) => ({ topic, partition }));
    });
}

function checkSize(bytes: number): Refusal | undefined {
  const { memberBytesPerGroup } = kafkaGroupLimits;
  if (bytes <= memberBytesPerGroup) return undefined;
  const message =
    `the subscriptions and assignments of the group would take ${bytes} bytes; ` +
    `the limit is ${memberBytesPerGroup}; use several groups`;
  return { refusal: "GROUP_MAX_SIZE_REACHED", message };
}
