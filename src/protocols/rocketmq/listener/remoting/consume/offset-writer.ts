import { QuireError, toRefusal } from "../../../../../base/errors.ts";
import type { Offset } from "../../../../../base/ids.ts";
import { pause } from "../../../../../base/waiting.ts";
import type { OffsetCommit } from "../../../../../core/broker/group-offsets/group-offsets-port.ts";
import type { TopicPartition } from "../../../../../core/cluster/view.ts";
import { warnIgnored } from "../../warn-ignored.ts";
import type { RemotingEdge } from "../edge.ts";
import { brokerCall, openGroup } from "./ask-coordinator.ts";

export interface GroupQueue extends TopicPartition {
  readonly group: string;
}

export interface Committer {
  /** Undefined while the client of the connection is unknown. */
  memberId(): string | undefined;
  isOrderly(group: string): boolean;
}

interface Update {
  offset: Offset;
  direction: "forward" | "any";
  /** False for the offset of a pull, while it waits for the next write of its queue. */
  isDue: boolean;
  readonly outcome: Promise<QuireError | undefined>;
  readonly settle: (outcome: QuireError | undefined) => void;
}

interface Queue extends GroupQueue {
  next?: Update | undefined;
  inFlight?: Update | undefined;
  /** An update of a locked queue that waits until the connection's client is known. */
  held?: Update | undefined;
  latest?: { readonly offset: Offset; readonly startedMs: number };
}

/** A consumer that keeps up sends an offset with each pull, which is far more often than it is worth a write. */
const PULL_WRITE_MS = 1_000;
const RETRY_MS = 200;
const QUEUES_MAX = 20_000;

/** Writes the offsets of one connection. Each queue has one write in flight, and its newest offset goes next. */
export class OffsetWriter {
  readonly #edge: RemotingEdge;
  readonly #committer: Committer;
  readonly #queues = new Map<string, Queue>();
  readonly #due = new Set<Queue>();
  readonly #holding = new Set<Queue>();

  constructor(edge: RemotingEdge, committer: Committer) {
    this.#edge = edge;
    this.#committer = committer;
  }

  /** Resolves when this offset or a newer one is written, or with the reason why it is not. */
  async update(at: GroupQueue, offset: Offset): Promise<QuireError | undefined> {
    const queue = this.#queueOf(at);
    if (queue === undefined) return tooManyQueues();
    const { outcome } = this.#replace(queue, offset, "any");
    this.#schedule(queue);
    return await outcome;
  }

  updateFromPull(at: GroupQueue, offset: Offset): void {
    const queue = this.#queueOf(at);
    if (queue === undefined || offset === (queue.next ?? queue.latest)?.offset) return;
    this.#replace(queue, offset, queue.next?.direction ?? "forward");
    const nowMs = this.#edge.routing.clock.monotonicMs();
    if (queue.latest === undefined || nowMs - queue.latest.startedMs >= PULL_WRITE_MS) this.#schedule(queue);
  }

  /** Resolves when the earlier updates of a group, or of all groups, are written or have failed. */
  async flush(group?: string): Promise<void> {
    await this.#flush([...this.#queues.values()].filter((queue) => group === undefined || queue.group === group));
  }

  /** Like `flush`. */
  async flushQueues(queues: readonly GroupQueue[]): Promise<void> {
    await this.#flush(queues.flatMap((at) => this.#queues.get(keyOf(at)) ?? []));
  }

  /** Must be called when the connection's client is known. */
  resume(): void {
    for (const queue of this.#holding) {
      if (queue.held === undefined) continue;
      this.#replace(queue, queue.held.offset, queue.held.direction);
      this.#schedule(queue);
    }
    this.#holding.clear();
  }

  #flush(queues: readonly Queue[]): Promise<unknown> {
    for (const queue of queues) this.#schedule(queue);
    return Promise.all(queues.flatMap(({ next, inFlight }) => (next ?? inFlight)?.outcome ?? []));
  }

  #queueOf({ group, topic, partition }: GroupQueue): Queue | undefined {
    const key = keyOf({ group, topic, partition });
    const known = this.#queues.get(key);
    if (known !== undefined) return known;
    const [oldest] = this.#queues.size >= QUEUES_MAX ? this.#queues.values() : [];
    if (oldest !== undefined) {
      this.#schedule(oldest);
      if ((oldest.next ?? oldest.inFlight) !== undefined) return undefined;
      this.#queues.delete(keyOf(oldest));
      this.#holding.delete(oldest);
    }
    const queue = { group, topic, partition };
    this.#queues.set(key, queue);
    return queue;
  }

  #replace(queue: Queue, offset: Offset, direction: Update["direction"]): Update {
    queue.held = undefined;
    queue.next = Object.assign(queue.next ?? newUpdate(offset), { offset, direction });
    return queue.next;
  }

  /** Clients send the offsets of all their queues at once, and those share the requests to the leaders. */
  #schedule(queue: Queue): void {
    if (queue.next === undefined) return;
    queue.next.isDue = true;
    if (queue.inFlight !== undefined) return;
    if (this.#due.size === 0) this.#edge.routing.clock.soon(() => this.#writeDue());
    this.#due.add(queue);
  }

  #writeDue(): void {
    const startedMs = this.#edge.routing.clock.monotonicMs();
    for (const queue of this.#due) {
      const update = queue.next as Update;
      Object.assign(queue, { next: undefined, inFlight: update, latest: { offset: update.offset, startedMs } });
    }
    for (const [group, queues] of Map.groupBy([...this.#due], (queue) => queue.group)) void this.#write(group, queues);
    this.#due.clear();
  }

  async #write(group: string, queues: readonly Queue[]): Promise<void> {
    const { routing, stopped } = this.#edge;
    const refusal = await openGroup(routing, group, [...new Set(queues.map(({ topic }) => topic))]).catch(toRefusal);
    // A repeated commit keeps its generation, so it cannot undo a reset or the progress of the next owner.
    let open = queues.flatMap((queue) => {
      const commit = refusal ?? this.#commitOf(queue);
      if (!(commit instanceof QuireError)) return { queue, commit };
      this.#finish(queue, commit);
      return [];
    });
    const call = brokerCall(routing);
    while (open.length > 0) {
      const commits = open.map(({ commit }) => commit);
      const outcomes = await routing.groupCalls.commit.each(commits, call).catch(toRefusal);
      const hasTime = call.remainingMs() > 2 * RETRY_MS && !stopped.aborted;
      open = open.filter(({ queue }, at) => {
        const outcome = outcomes instanceof QuireError ? outcomes : outcomes[at];
        const error = outcome instanceof QuireError ? outcome : undefined;
        if (error !== undefined && error.retry !== "never" && hasTime) return true;
        const { offset, direction } = queue.inFlight as Update;
        if (direction === "any" && typeof outcome === "number" && outcome > offset)
          warnIgnored(this.#edge, "a lower offset from an orderly consumer", queue.topic);
        this.#finish(queue, error);
        return false;
      });
      if (open.length > 0) await pause(routing.clock, RETRY_MS, stopped);
    }
  }

  #commitOf(queue: Queue): OffsetCommit | QuireError {
    const { groups, view } = this.#edge.routing;
    const { group, topic, partition } = queue;
    const { offset, direction } = queue.inFlight as Update;
    const info = groups.group(group);
    const id = view.partition(queue)?.replicaSetId;
    const owner = id === undefined ? undefined : info?.owners.get(id);
    const commit = { group, topic, partition, offset, direction };
    if (owner === undefined) {
      // An orderly consumer that stops unlocks its queues before it sends its last offsets. One that has lost its lock
      // looks the same, and must not move the offset back.
      const isFormerOwner = this.#committer.isOrderly(group);
      return {
        ...commit,
        memberId: "",
        generation: info?.generation ?? 0,
        ...(isFormerOwner && { direction: "forward" }),
      };
    }
    const memberId = this.#committer.memberId();
    // Orderly consumers never seek, so a lower offset is an old request that a slow broker has delayed.
    if (owner.memberId === memberId) return { ...commit, ...owner, direction: "forward" };
    if (memberId === undefined && queue.next === undefined) {
      queue.held = queue.inFlight;
      this.#holding.add(queue);
    }
    return notLocked(queue);
  }

  #finish(queue: Queue, error: QuireError | undefined): void {
    const { group, topic, partition } = queue;
    if (error !== undefined)
      this.#edge.logger.debug(
        { group, topic, partition, why: error.message },
        "an offset of a consumer was not stored",
      );
    queue.inFlight?.settle(error);
    queue.inFlight = undefined;
    if (queue.next?.isDue === true) this.#schedule(queue);
  }
}

const keyOf = ({ group, topic, partition }: GroupQueue): string => `${group} ${topic} ${partition}`;

function newUpdate(offset: Offset): Update {
  const { promise: outcome, resolve: settle } = Promise.withResolvers<QuireError | undefined>();
  return { offset, direction: "forward", isDue: false, outcome, settle };
}

const notLocked = ({ group, topic, partition }: GroupQueue): QuireError =>
  new QuireError(
    "PARTITION_NOT_OWNED",
    `another consumer of group ${group} has locked queue ${partition} of ${topic}`,
    {
      details: { group, topic, partition },
    },
  );

const tooManyQueues = (): QuireError =>
  new QuireError("THROTTLED", `the offsets of ${QUEUES_MAX} queues of this client wait; try again in a moment`, {
    details: { limit: QUEUES_MAX },
  });
