/** Keeps the children of a growth from a group until it has committed the fences in their ancestors. */
import { toRefusal } from "../../../../base/errors.js";
import type { ReplicaSetId } from "../../../../base/ids.js";
import type { Clock } from "../../../../base/ports.js";
import { ancestorsOf } from "../../../../base/topics/growth.js";
import type { PartitionWait } from "../../../../base/topics/partition-wait.js";
import type { ClusterView, TopicPartition } from "../../../../core/cluster/view.js";
import type { OffsetToCommit } from "./kafka-groups-port.js";

/** Asks other brokers. No method rejects, and each ends within a few seconds. */
export interface GrowthRequests {
  /** As `findWaits` of the routing. */
  findWaits(
    children: readonly TopicPartition[],
    offsetOf: (ancestor: TopicPartition) => number | undefined,
  ): Promise<readonly (PartitionWait | undefined)[]>;
  /** Returns the log start offsets; undefined where a leader does not answer. */
  firstOffsets(partitions: readonly TopicPartition[]): Promise<readonly (number | undefined)[]>;
  /** Brings the view of a topic up to date. Returns false if that has failed. */
  readonly catchUp: (topic: string) => Promise<boolean>;
}

export interface ChildWaitsOptions {
  readonly view: Pick<ClusterView, "topic">;
  readonly clock: Clock;
  readonly requests: GrowthRequests;
  /** Returns the stored offset. To clients, a negative one is the same as none. */
  readonly offsetOf: (partition: ReplicaSetId) => number | undefined;
  /** @throws QuireError if the outcome is unknown */
  readonly commit: (offsets: readonly OffsetToCommit[]) => Promise<unknown>;
}

/** The members of the group. */
export interface WaitingMembers {
  /** Returns the partitions that they have. A former coordinator may have given them children. */
  owned(): readonly TopicPartition[];
  /** Called when children may be assigned that could not be before. */
  released?(): void;
}

interface Child extends TopicPartition {
  readonly id: ReplicaSetId;
  readonly seenMs: number;
  /** Whether its first offset has yet to be committed. */
  needsStart: boolean;
  wait: PartitionWait | undefined;
  releasedMs: number | undefined;
}

interface Found {
  readonly children: readonly Child[];
  readonly hasNew: boolean;
}

const NO_OFFSET = -1;
/** An assignment may name any number of topics that do not exist. */
const CATCH_UPS_MAX = 16;
const CHECK_MS = 1_000;
/**
 * A group waits for this time for an ancestor in which it has no offset. It may never commit one: it stores its offsets
 * elsewhere, or has begun at the end of an idle partition. Clients commit every 5 seconds by default.
 */
const UNCOMMITTED_MS_MAX = 30_000;

/**
 * The children in the topics of one group. A child is held until a check releases it, and stays released until the
 * group is empty or leaves the topic. Heartbeats drive the checks, so there is no timer.
 */
export class ChildWaits {
  readonly #options: ChildWaitsOptions;
  readonly #children = new Map<ReplicaSetId, Child>();
  /** The children that are older than the group's first offset in their topic, until `beforeCommit` stores that. */
  readonly #older = new Set<ReplicaSetId>();
  #running: Promise<void> | undefined;
  #nextMs = 0;

  constructor(options: ChildWaitsOptions) {
    this.#options = options;
  }

  isHeld({ topic, partition }: TopicPartition): boolean {
    const info = this.#options.view.topic(topic);
    if (info?.growths?.some(({ from, to }) => from <= partition && partition < to) !== true) return false;
    const id = info.assignments[partition]?.replicaSetId;
    return id !== undefined && this.#children.get(id)?.releasedMs === undefined;
  }

  /** The result of the last check, corrected by the commits since then. */
  waitOf(id: ReplicaSetId): PartitionWait | undefined {
    const child = this.#children.get(id);
    if (child?.wait?.offset === undefined) return child?.wait;
    const { topic, wait } = child;
    const ancestors = ancestorsOf(this.#options.view.topic(topic) ?? {}, child.partition);
    for (const { partition, fence } of ancestors.filter((each) => each.partition >= wait.partition).reverse()) {
      if (fence === null) return { partition };
      const left = fence - (this.#offsetAt({ topic, partition }) ?? 0);
      if (left <= 0) continue;
      if (partition !== wait.partition) return { partition, offset: fence };
      return wait.remaining === undefined ? wait : { ...wait, remaining: Math.min(wait.remaining, left) };
    }
    return undefined;
  }

  /** Call it for an empty group, whose offsets may be reset. */
  clear(): void {
    this.#children.clear();
    this.#older.clear();
  }

  /**
   * Call it before each commit. With its first offset, a group stores "no offset" in the children that it found at its
   * start. Later it would take them for new ones, and a group that began at their end would get their whole past.
   */
  beforeCommit(): void {
    if (this.#older.size === 0) return;
    const { offsetOf, commit } = this.#options;
    const ids = [...this.#older].filter((id) => offsetOf(id) === undefined);
    this.#older.clear();
    void commit(ids.map((id) => offsetIn(id, NO_OFFSET))).catch(toRefusal);
  }

  /**
   * Checks the held children of the subscribed topics. Returns a promise if some are new: an assignment should wait for
   * it, or it would leave out children that are free. Otherwise a check runs in the background, at most once per
   * second.
   */
  check(subscribed: Iterable<string>, members: WaitingMembers): Promise<void> | undefined {
    const found = this.#childrenIn(subscribed, members);
    // The offsets of other topics may be deleted, and so may the topics.
    if (this.#children.size > found.children.length) {
      const kept = new Set(found.children);
      for (const [id, child] of this.#children) {
        if (kept.has(child)) continue;
        this.#children.delete(id);
        this.#older.delete(id);
      }
    }
    return this.#check(found, members);
  }

  /**
   * Like `check`, for partitions that a client has assigned. It may know of a growth before this broker does. Resolves
   * with false if that cannot be found out, so that `isHeld` may miss a child.
   */
  checkAssigned(assigned: readonly TopicPartition[], members: WaitingMembers): Promise<boolean> | undefined {
    const { view, requests } = this.#options;
    const topicsOf = (some: readonly TopicPartition[]): string[] => [...new Set(some.map(({ topic }) => topic))];
    const check = () =>
      (this.#check(this.#childrenIn(topicsOf(assigned), members), members) ?? this.#running)?.then(() => true);
    const unknown = assigned.filter(({ topic, partition }) => partition >= (view.topic(topic)?.partitions ?? 0));
    if (unknown.length === 0) return check();
    return Promise.all(topicsOf(unknown).slice(0, CATCH_UPS_MAX).map(requests.catchUp)).then(
      (outcomes) => !outcomes.includes(false) && (check() ?? true),
    );
  }

  #check({ children, hasNew }: Found, members: WaitingMembers): Promise<void> | undefined {
    if (children.every(({ releasedMs }) => releasedMs !== undefined)) return undefined;
    if (!hasNew && (this.#running !== undefined || this.#options.clock.monotonicMs() < this.#nextMs)) return undefined;
    const running = (this.#running ?? Promise.resolve())
      .then(() => this.#release(children, members))
      .finally(() => {
        if (this.#running === running) this.#running = undefined;
        this.#nextMs = this.#options.clock.monotonicMs() + CHECK_MS;
      });
    this.#running = running;
    return hasNew ? running : undefined;
  }

  #childrenIn(topics: Iterable<string>, members: WaitingMembers): Found {
    const { view, clock, offsetOf } = this.#options;
    const children: Child[] = [];
    let owned: ReadonlySet<ReplicaSetId | undefined> | undefined;
    for (const topic of topics) {
      const info = view.topic(topic);
      if (info?.growths === undefined) continue;
      let hasBegun: boolean | undefined;
      for (const { from, to } of info.growths) {
        for (const { partition, replicaSetId: id } of info.assignments.slice(from, to)) {
          let child = this.#children.get(id);
          if (child === undefined) {
            owned ??= new Set(members.owned().map((at) => this.#idOf(at)));
            hasBegun ??= info.assignments.some(({ replicaSetId }) => this.#offsetOf(replicaSetId) !== undefined);
            const seenMs = clock.monotonicMs();
            const releasedMs = owned.has(id) ? seenMs : undefined;
            // The commit of an owner may be on its way, and must not be overwritten.
            if (!hasBegun && releasedMs === undefined) this.#older.add(id);
            const needsStart = hasBegun && offsetOf(id) === undefined;
            child = { topic, partition, id, seenMs, needsStart, wait: undefined, releasedMs };
            this.#children.set(id, child);
          }
          children.push(child);
        }
      }
    }
    return { children, hasNew: owned !== undefined };
  }

  async #release(children: readonly Child[], members: WaitingMembers): Promise<void> {
    const { clock, requests } = this.#options;
    const held = children.filter(({ releasedMs }) => releasedMs === undefined);
    for (const child of held) child.needsStart ||= this.#offsetOf(child.id) === undefined && this.#isBeforeFence(child);
    await this.#commitStarts(held.filter(({ needsStart }) => needsStart));
    const seenMs = held.reduce((latest, child) => Math.max(latest, child.seenMs), 0);
    const waits = await requests.findWaits(held, (ancestor) => this.#positionIn(ancestor, seenMs));
    for (const [at, child] of held.entries()) {
      child.wait = waits[at];
      if (child.wait === undefined && !child.needsStart) child.releasedMs = clock.monotonicMs();
    }
    if (held.some(({ releasedMs }) => releasedMs !== undefined)) members.released?.();
  }

  /** Whether the group has an offset that is older than all records of the child. */
  #isBeforeFence({ topic, partition: child }: Child): boolean {
    return ancestorsOf(this.#options.view.topic(topic) ?? {}, child).some(({ partition, fence }) => {
      const offset = this.#offsetAt({ topic, partition });
      return offset !== undefined && (fence === null || offset < fence);
    });
  }

  /** Without an offset, `auto.offset.reset=latest` would skip the records that a child has got while it was held. */
  async #commitStarts(children: readonly Child[]): Promise<void> {
    if (children.length === 0) return;
    const { requests, commit } = this.#options;
    const firsts = await requests.firstOffsets(children);
    const offsets = children.flatMap(({ id }, at): OffsetToCommit[] => {
      const offset = firsts[at];
      return offset === undefined || this.#offsetOf(id) !== undefined ? [] : [offsetIn(id, offset)];
    });
    // A full coordinator refuses the offsets, which must not stop the group. After an error, the next check repeats.
    if ((await commit(offsets).catch(toRefusal)) instanceof Error) return;
    for (const [at, child] of children.entries()) if (firsts[at] !== undefined) child.needsStart = false;
  }

  /** The time without an offset counts from the release of an ancestor that is a child itself. */
  #positionIn(ancestor: TopicPartition, seenMs: number): number | undefined {
    const id = this.#idOf(ancestor);
    const asChild = id === undefined ? undefined : this.#children.get(id);
    const sinceMs = asChild === undefined ? seenMs : Math.max(seenMs, asChild.releasedMs ?? Number.POSITIVE_INFINITY);
    const isGivenUp = this.#options.clock.monotonicMs() - sinceMs >= UNCOMMITTED_MS_MAX;
    return this.#offsetAt(ancestor) ?? (isGivenUp ? Number.POSITIVE_INFINITY : undefined);
  }

  #offsetAt(at: TopicPartition): number | undefined {
    const id = this.#idOf(at);
    return id === undefined ? undefined : this.#offsetOf(id);
  }

  #offsetOf(id: ReplicaSetId): number | undefined {
    const offset = this.#options.offsetOf(id);
    return offset === undefined || offset < 0 ? undefined : offset;
  }

  #idOf({ topic, partition }: TopicPartition): ReplicaSetId | undefined {
    return this.#options.view.topic(topic)?.assignments[partition]?.replicaSetId;
  }
}

const offsetIn = (replicaSetId: ReplicaSetId, offset: number): OffsetToCommit => ({
  replicaSetId,
  offset,
  leaderEpoch: -1,
  metadata: "",
});
