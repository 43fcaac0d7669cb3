/** Keeps the children of a growth from a group until it has passed the fences in their ancestors. */
import { toRefusal } from "../../../../base/errors.ts";
import type { ReplicaSetId } from "../../../../base/ids.ts";
import { ancestorsOf } from "../../../../base/topics/growth.ts";
import type { PartitionWait } from "../../../../base/topics/partition-wait.ts";
import type { ClusterView, TopicPartition } from "../../../../core/cluster/view.ts";
import { FetchProgress, type FetchProgressOptions, isActive, type Reader, type Readers } from "./fetch-progress.ts";
import { partitionKey } from "./inspect-group.ts";
import type { OffsetToCommit } from "./kafka-groups-port.ts";

/** Asks other brokers. No method rejects, and each ends within a few seconds. */
export interface GrowthRequests extends Pick<FetchProgressOptions, "findFetches"> {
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

export interface ChildWaitsOptions extends Pick<FetchProgressOptions, "groupId" | "clock"> {
  readonly view: Pick<ClusterView, "topic"> & FetchProgressOptions["view"];
  readonly requests: GrowthRequests;
  /** Returns the stored offset. To clients, a negative one is the same as none. */
  readonly offsetOf: (partition: ReplicaSetId) => number | undefined;
  /** Whether the stored offset has the metadata `PROVISIONAL`. */
  readonly isProvisional: (partition: ReplicaSetId) => boolean;
  /** Both throw a QuireError if the outcome is unknown. */
  readonly commit: (offsets: readonly OffsetToCommit[]) => Promise<unknown>;
  readonly remove: (partitions: readonly ReplicaSetId[]) => Promise<unknown>;
}

/** A member that has a child. */
export interface Claim extends TopicPartition, Pick<Reader, "clientHost"> {
  readonly isActive: boolean;
  /** Whether it must not get the child's records yet. */
  readonly waits: boolean;
}

/**
 * The metadata of a first offset that the coordinator has stored for a group without offsets. Such an offset shows no
 * progress, and is removed after its use: a group that never commits would return to it in each rebalance.
 */
export const PROVISIONAL = "quire:provisional";

/** The members of the group. */
export interface WaitingMembers {
  /** Returns the partitions that they have. A former coordinator may have given them children. */
  owned(): readonly TopicPartition[];
  /** Called when children may be assigned that could not be before. */
  released?(): void;
}

export interface ClaimingMembers extends Readers {
  /** Called when a child is held again. The consumer protocol notices that by itself. */
  reassign?(why: string): void;
}

interface Child extends TopicPartition {
  readonly id: ReplicaSetId;
  /** Whether its first offset has yet to be committed. */
  needsStart: boolean;
  /** Whether a member has asked for its offset since it was released. */
  isStarted?: boolean;
  /** Since when its owner has been waiting for a commit. */
  stalledMs?: number | undefined;
  wait: PartitionWait | undefined;
  isReleased: boolean;
}

interface Found {
  readonly children: readonly Child[];
  readonly hasNew: boolean;
}

const NO_OFFSET = -1;
/** An assignment may name any number of topics that do not exist. */
const CATCH_UPS_MAX = 16;
const CHECK_MS = 1_000;
/** A child whose owner has waited this long for commits is taken from it, which also frees clients that look alike. */
const STALLED_MS_MAX = 30_000;

/**
 * The children in the topics of one group. A child is held, and gets no owner, until a check releases it. Heartbeats
 * drive the checks, so there is no timer. An ancestor without an offset holds nothing, because the group may never
 * commit one. `claims` then keeps the child's records from its owner.
 */
export class ChildWaits {
  readonly #options: ChildWaitsOptions;
  readonly #children = new Map<ReplicaSetId, Child>();
  /** The children that are older than the group's first offset in their topic, until `beforeCommit` stores that. */
  readonly #older = new Set<ReplicaSetId>();
  readonly #progress: FetchProgress;
  #running: Promise<void> | undefined;
  #nextMs = 0;

  constructor(options: ChildWaitsOptions) {
    this.#options = options;
    this.#progress = new FetchProgress({ ...options, findFetches: options.requests.findFetches });
  }

  isHeld({ topic, partition }: TopicPartition): boolean {
    const info = this.#options.view.topic(topic);
    if (info?.growths?.some(({ from, to }) => from <= partition && partition < to) !== true) return false;
    const id = info.assignments[partition]?.replicaSetId;
    return id !== undefined && this.#children.get(id)?.isReleased !== true;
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
    this.#removeProvisional([...this.#children.values()]);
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

  /** Call it before a consumer gets the group's offsets. */
  beforeOffsetFetch(partitions: readonly TopicPartition[]): void {
    if (this.#children.size === 0) return;
    this.#progress.rewind();
    for (const child of this.#knownOf(partitions)) child.isStarted = child.isReleased;
  }

  /** Tells whether some members may begin those of the children that they have. Never rejects. */
  async claims(
    children: readonly TopicPartition[],
    readers: readonly Reader[],
    members: ClaimingMembers,
  ): Promise<Claim[]> {
    const { view, requests } = this.#options;
    const asked = new Set(children.map(partitionKey));
    const owners = readers
      .map((reader) => ({ reader, owned: reader.partitions.filter((at) => asked.has(partitionKey(at))) }))
      .filter(({ owned }) => owned.length > 0);
    const ancestors = owners.flatMap(({ owned }) => owned.flatMap((child) => this.#ancestorsOf(child)));
    const uncommitted = new Map(
      ancestors.filter((at) => this.#offsetAt(at) === undefined).map((at) => [partitionKey(at), at]),
    );
    const measured = await this.#progress.measure([...uncommitted.values()], members);
    const positions = new Map([...uncommitted.keys()].map((name, at) => [name, measured[at]]));
    const claims = owners.map(async ({ reader, owned }) => {
      const waits = await requests.findWaits(
        owned,
        (at) => this.#offsetAt(at) ?? positions.get(partitionKey(at))?.(reader),
      );
      const free = this.#knownOf(owned.filter((_, at) => waits[at] === undefined));
      this.#removeProvisional(free.filter(({ isStarted }) => isStarted));
      return owned.map((child, at): Claim => {
        this.#noteWait(child, waits[at], members);
        // A view that lacks the child also lacks its ancestors.
        const isUnknown = view.partition(child) === undefined;
        const { clientHost } = reader;
        return { ...child, clientHost, isActive: isActive(reader), waits: isUnknown || waits[at] !== undefined };
      });
    });
    return (await Promise.all(claims)).flat();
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
    const check = () =>
      (this.#check(this.#childrenIn(topicsOf(assigned), members, assigned), members) ?? this.#running)?.then(
        () => true,
      );
    const unknown = assigned.filter(({ topic, partition }) => partition >= (view.topic(topic)?.partitions ?? 0));
    if (unknown.length === 0) return check();
    return Promise.all(topicsOf(unknown).slice(0, CATCH_UPS_MAX).map(requests.catchUp)).then(
      (outcomes) => !outcomes.includes(false) && (check() ?? true),
    );
  }

  #check({ children, hasNew }: Found, members: WaitingMembers): Promise<void> | undefined {
    if (children.every(({ isReleased }) => isReleased)) return undefined;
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

  #childrenIn(topics: Iterable<string>, members: WaitingMembers, assigned: readonly TopicPartition[] = []): Found {
    const { view, offsetOf } = this.#options;
    const children: Child[] = [];
    let owned: ReadonlySet<ReplicaSetId | undefined> | undefined;
    for (const topic of topics) {
      const info = view.topic(topic);
      if (info?.growths === undefined) continue;
      let hasBegun: boolean | undefined;
      let highestKnown: number | undefined;
      for (const { from, to } of info.growths) {
        for (const { partition, replicaSetId: id } of info.assignments.slice(from, to)) {
          let child = this.#children.get(id);
          if (child === undefined) {
            owned ??= new Set(members.owned().map((at) => this.#idOf(at)));
            hasBegun ??= this.#hasBegun(topic);
            highestKnown ??= highestIn(topic, members.owned()) ?? highestIn(topic, assigned) ?? info.partitions;
            // The members were reading before they knew of this growth.
            const isNewer = highestKnown < from;
            const isReleased = owned.has(id);
            // The commit of an owner may be on its way, and must not be overwritten.
            if (!hasBegun && !isNewer && !isReleased) this.#older.add(id);
            const needsStart = (hasBegun || isNewer) && offsetOf(id) === undefined;
            child = { topic, partition, id, needsStart, wait: undefined, isReleased };
            this.#children.set(id, child);
          }
          children.push(child);
        }
      }
    }
    return { children, hasNew: owned !== undefined };
  }

  async #release(children: readonly Child[], members: WaitingMembers): Promise<void> {
    const held = children.filter(({ isReleased }) => !isReleased);
    for (const child of held) child.needsStart ||= !this.#hasOffset(child.id) && this.#isBeforeFence(child);
    await this.#commitStarts(held.filter(({ needsStart }) => needsStart));
    const waits = await this.#options.requests.findWaits(
      held,
      (ancestor) => this.#offsetAt(ancestor) ?? Number.POSITIVE_INFINITY,
    );
    for (const [at, child] of held.entries()) {
      child.wait = waits[at];
      if (child.wait === undefined && !child.needsStart) child.isReleased = true;
    }
    if (held.some(({ isReleased }) => isReleased)) members.released?.();
  }

  #noteWait(at: TopicPartition, wait: PartitionWait | undefined, members: ClaimingMembers): void {
    const [child] = this.#knownOf([at]);
    if (child?.isReleased !== true) return;
    const nowMs = this.#options.clock.monotonicMs();
    child.wait = wait;
    const awaitsCommit = wait !== undefined && this.#offsetAt({ ...at, partition: wait.partition }) !== undefined;
    child.stalledMs = awaitsCommit ? (child.stalledMs ?? nowMs) : undefined;
    if (nowMs - (child.stalledMs ?? nowMs) < STALLED_MS_MAX) return;
    child.isReleased = false;
    child.stalledMs = undefined;
    members.reassign?.("a new partition waits for commits before its fence");
  }

  /** A group that commits keeps them. If the removal fails, the children are read from their start once more. */
  #removeProvisional(children: readonly Child[]): void {
    const { isProvisional, remove } = this.#options;
    const provisional = children.filter(({ id }) => isProvisional(id));
    const begun = this.#begunTopicsOf(provisional);
    const ids = provisional.filter(({ topic }) => !begun.has(topic)).map(({ id }) => id);
    if (ids.length > 0) void remove(ids).catch(toRefusal);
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
    const { requests, commit, offsetOf, isProvisional } = this.#options;
    const firsts = await requests.firstOffsets(children);
    const begun = this.#begunTopicsOf(children);
    const offsets = children.flatMap(({ id, topic }, at): OffsetToCommit[] => {
      // Only a stored offset tells the next coordinator of a group without offsets that the child is newer than its
      // members. It is 0 until the child's leader answers.
      const offset = firsts[at] ?? (begun.has(topic) ? undefined : 0);
      const isGuess = isProvisional(id) && offsetOf(id) === 0 && offset !== 0;
      if (offset === undefined || (this.#hasOffset(id) && !isGuess)) return [];
      return [{ ...offsetIn(id, offset), metadata: begun.has(topic) ? "" : PROVISIONAL }];
    });
    // A full coordinator refuses the offsets, which must not stop the group. After an error, the next check repeats.
    if ((await commit(offsets).catch(toRefusal)) instanceof Error) return;
    for (const [at, child] of children.entries()) if (firsts[at] !== undefined) child.needsStart = false;
  }

  #offsetAt(at: TopicPartition): number | undefined {
    const id = this.#idOf(at);
    return id === undefined ? undefined : this.#offsetOf(id);
  }

  /** Returns the offset that shows the group's progress. */
  #offsetOf(id: ReplicaSetId): number | undefined {
    const { offsetOf, isProvisional } = this.#options;
    return this.#hasOffset(id) && !isProvisional(id) ? offsetOf(id) : undefined;
  }

  #hasOffset(id: ReplicaSetId): boolean {
    return (this.#options.offsetOf(id) ?? NO_OFFSET) >= 0;
  }

  #hasBegun(topic: string): boolean {
    const { assignments = [] } = this.#options.view.topic(topic) ?? {};
    return assignments.some(({ replicaSetId }) => this.#offsetOf(replicaSetId) !== undefined);
  }

  #begunTopicsOf(children: readonly Child[]): Set<string> {
    return new Set(topicsOf(children).filter((topic) => this.#hasBegun(topic)));
  }

  #ancestorsOf({ topic, partition: child }: TopicPartition): TopicPartition[] {
    return ancestorsOf(this.#options.view.topic(topic) ?? {}, child).map(({ partition }) => ({ topic, partition }));
  }

  #knownOf(partitions: readonly TopicPartition[]): Child[] {
    return partitions.flatMap((at) => {
      const id = this.#idOf(at);
      return (id === undefined ? undefined : this.#children.get(id)) ?? [];
    });
  }

  #idOf({ topic, partition }: TopicPartition): ReplicaSetId | undefined {
    return this.#options.view.topic(topic)?.assignments[partition]?.replicaSetId;
  }
}

const topicsOf = (some: readonly TopicPartition[]): string[] => [...new Set(some.map(({ topic }) => topic))];

function highestIn(topic: string, partitions: readonly TopicPartition[]): number | undefined {
  const highest = partitions.reduce((max, at) => (at.topic === topic ? Math.max(max, at.partition) : max), -1);
  return highest < 0 ? undefined : highest;
}

const offsetIn = (replicaSetId: ReplicaSetId, offset: number): OffsetToCommit => ({
  replicaSetId,
  offset,
  leaderEpoch: -1,
  metadata: "",
});
