import { QuireError } from "../../../../base/errors.ts";
import type { ReplicaSetId } from "../../../../base/ids.ts";
import { writeLimits } from "../../../../base/limits.ts";
import type { Clock } from "../../../../base/ports.ts";
import type { SizeLimits } from "../../../../base/topics/size-limits.ts";
import type { DataPlane } from "../../../../core/broker/data-plane-port.ts";
import { Deadlines } from "../../../../core/broker/partition/deadlines.ts";
import type { ClusterView, PartitionInfo, ProducerInfo, TopicInfo, ViewChange } from "../../../../core/cluster/view.ts";
import { TopicRounds } from "./topic-rounds.ts";
import { WriteProducer } from "./write-producer.ts";
import { WriteQueue } from "./write-queue.ts";
import type { WriteRelay } from "./write-relay.ts";
import { WriteWaitlists } from "./write-waitlists.ts";

export interface WriterSettings {
  readonly relay: WriteRelay;
  readonly limits: SizeLimits;
  /** The total size of the queues above which each session has only one write in progress. */
  readonly bytesMax: number;
  /**
   * The longest wait of queued records. It must not exceed the time for which a partition remembers a producer, or a
   * repeated batch could be written twice.
   */
  readonly timeoutMs: number;
}

interface WriterOptions extends WriterSettings {
  readonly view: ClusterView;
  readonly clock: Clock;
  readonly dataPlane: Pick<DataPlane, "produce" | "inflightBytes" | "inflightBytesMax" | "onDrain" | "largeAdmission">;
  /** Returns an unused producer id with which no client may write. */
  takeProducerId(): Promise<ProducerInfo>;
}

/** What the queues of a broker share. */
export interface QueueServices extends WriterOptions {
  readonly producer: WriteProducer;
  readonly deadlines: Deadlines;
  readonly rounds: TopicRounds<WriteQueue>;
  /** The size of all queues. Large parts count separately, because one of them would make every queue full. */
  readonly memory: { bytes: number; largeBytes: number };
  /** Calls `send` of the queue after this turn of the event loop. */
  schedule(queue: WriteQueue): void;
}

/**
 * The state of `write` on one broker: a queue for each partition in use, shared by all connections. Without queues, it
 * has no timer and watches nothing.
 */
export class Writer {
  readonly waitlists = new WriteWaitlists();
  readonly limits: SizeLimits;
  readonly timeoutMs: number;
  /** Also for services that repeat their own idempotent batches. */
  readonly relay: WriteRelay;
  readonly #services: QueueServices;
  readonly #queues = new Map<ReplicaSetId, WriteQueue>();
  /** The results of `sharedPartition`, by the id of their topic, because a name can pass to a smaller topic. */
  readonly #shared = new Map<string, number>();
  #due = new Set<WriteQueue>();
  #stopWatching: (() => void) | undefined;
  #isClosed = false;

  constructor(options: WriterOptions) {
    this.limits = options.limits;
    this.timeoutMs = options.timeoutMs;
    this.relay = options.relay;
    const producer = new WriteProducer(options.takeProducerId, () => this.#wakeAll());
    const schedule = (queue: WriteQueue): void => this.#schedule(queue);
    this.#services = {
      ...options,
      producer,
      deadlines: new Deadlines(options.clock),
      rounds: new TopicRounds(options.clock, schedule),
      memory: { bytes: 0, largeBytes: 0 },
      schedule,
    };
  }

  /** The memory of the records that have no outcome yet. */
  get bytes(): number {
    const { bytes, largeBytes } = this.#services.memory;
    return bytes + largeBytes;
  }

  get isOverfull(): boolean {
    const { memory, bytesMax } = this.#services;
    return memory.bytes > bytesMax || memory.largeBytes > writeLimits.largeBytes;
  }

  /** @throws QuireError THROTTLED if there is no room for a further large write */
  checkLargeRoom(): void {
    const bytes = this.#services.memory.largeBytes;
    const limit = writeLimits.largeBytesMax;
    if (bytes < limit) return;
    const message =
      `large records of ${bytes} bytes wait for their leaders on this broker; the limit is ${limit}; ` +
      "try again in a moment";
    throw new QuireError("THROTTLED", message, { details: { bytes, limit }, retryAfterMs: 500 });
  }

  /** @throws QuireError SHUTTING_DOWN */
  queueOf(topic: string, { partition, replicaSetId }: PartitionInfo): WriteQueue {
    if (this.#isClosed) throw stopped();
    let queue = this.#queues.get(replicaSetId);
    if (queue === undefined) {
      queue = new WriteQueue(this.#services, { topic, partition }, replicaSetId);
      this.#queues.set(replicaSetId, queue);
      this.#stopWatching ??= this.#watch();
    }
    return queue;
  }

  /**
   * Returns the partition for records without a key. It lasts until the topic's queues send: to the end of this turn,
   * or of the round for which they wait. A stalled partition thus attracts no more records than any other.
   */
  sharedPartition({ topicId, name }: TopicInfo, choose: () => number): number {
    const known = this.#shared.get(topicId);
    if (known !== undefined) return known;
    const { clock, rounds } = this.#services;
    const partition = choose();
    this.#shared.set(topicId, partition);
    rounds.whenFree(name, () => clock.soon(() => this.#shared.delete(topicId)));
    return partition;
  }

  /** Returns the `queuedBy` for `routedByFor`, or undefined if the topic has no growth. */
  queuedByOf({ growths, assignments }: TopicInfo): ((partition: number) => number | undefined) | undefined {
    return (
      growths && ((partition) => this.#queues.get((assignments[partition] as PartitionInfo).replicaSetId)?.routedBy)
    );
  }

  /** Gives every queued write its outcome, and refuses later ones. */
  close(): void {
    this.#isClosed = true;
    for (const queue of this.#queues.values()) queue.failAll(stopped());
    this.#queues.clear();
    this.#freeIdle();
    this.#services.deadlines.close();
  }

  /**
   * Lets a queue send at the end of this turn. The writes of one turn share a batch. Besides, the data plane does not
   * append a batch that is proposed in the callback of the previous one.
   */
  #schedule(queue: WriteQueue): void {
    if (this.#due.size === 0) this.#services.clock.soon(() => this.#sendDue());
    this.#due.add(queue);
  }

  #sendDue(): void {
    const due = this.#due;
    this.#due = new Set();
    // Asked before the first one sends, because that may begin a round.
    for (const queue of due) if (queue.awaitsRound()) due.delete(queue);
    for (const queue of due) queue.send();
    this.#services.relay.flush();
  }

  #watch(): () => void {
    const { view, clock } = this.#services;
    const unwatch = view.watch((change) => this.#viewChanged(change));
    const timer = clock.every(writeLimits.idleMs, () => this.#freeIdle());
    return () => {
      unwatch();
      timer.cancel();
    };
  }

  #viewChanged({ all, leaders, topics }: ViewChange): void {
    const { view } = this.#services;
    // Without its metadata, this broker may never learn what the writes wait for.
    if (!view.ready && view.endsWaits) for (const queue of this.#queues.values()) queue.endStrandedWaits();
    if (all) return this.#wakeAll();
    for (const replicaSetId of leaders) this.#queues.get(replicaSetId)?.wake();
    // Parents and children may have waited for a fence.
    for (const name of topics) {
      const topic = view.topic(name);
      if (topic?.growths !== undefined)
        for (const { replicaSetId } of topic.assignments) this.#queues.get(replicaSetId)?.wake();
    }
  }

  #wakeAll(): void {
    for (const queue of this.#queues.values()) queue.wake();
  }

  #freeIdle(): void {
    for (const [replicaSetId, queue] of this.#queues) {
      if (queue.mayBeFreed && !queue.wasUsed) this.#queues.delete(replicaSetId);
      queue.wasUsed = false;
    }
    if (this.#queues.size > 0) return;
    this.#stopWatching?.();
    this.#stopWatching = undefined;
  }
}

const stopped = (): QuireError =>
  new QuireError(
    "SHUTTING_DOWN",
    "this broker has stopped before the records were written; send them to another broker",
    { retryAfterMs: 100 },
  );
