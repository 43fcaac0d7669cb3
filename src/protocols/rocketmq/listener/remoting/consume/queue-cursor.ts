import type { CallContext } from "../../../../../base/call-context.ts";
import { type QuireError, toQuireError } from "../../../../../base/errors.ts";
import type { RecordMatcher } from "../../../../../base/filters/compile-filter.ts";
import { offset } from "../../../../../base/ids.ts";
import type { TopicPartition } from "../../../../../core/cluster/view.ts";
import type { Routing } from "../../../../../server/routing/routing.ts";
import type { FollowedBatches } from "../../../../../server/routing/streams/follow/feed-reader.ts";
import { bodyBytesOf } from "../../../../../server/routing/streams/follow/partition-read.ts";
import type { AdmitRead } from "../../../../../server/routing/streams/follow/topic-reader.ts";
import { follow } from "../../../../../server/routing/streams/follow.ts";
import type { SessionCall } from "../../../../../server/security/session-call.ts";
import { pullLimits } from "./pull-limits.ts";
import type { Charge, ConnectionMemory } from "./pull-memory.ts";
import { offsetAt, type QueueRecord, recordsOf } from "./queue-reads.ts";

export interface CursorStart extends TopicPartition {
  readonly topicId: string;
  readonly group: string;
  readonly filter: RecordMatcher;
  readonly offset: number;
  readonly earliest: number;
  readonly latest: number;
}

/** The memory of the pull that uses a cursor. */
export interface Room {
  readonly memory: ConnectionMemory;
  /** Counts the records of the cursor until the pull ends. */
  readonly charge: Charge;
  /** What the cursor may read at once now. */
  portionBytes(): number;
}

/**
 * A consumer's place in a queue. A pull takes 32 messages and a batch can have thousands, so the cursor keeps the rest
 * of what it has read for the next pull.
 */
export class QueueCursor {
  readonly start: CursorStart;
  /** The range of the queue, as far as it is known. */
  earliest: number;
  latest: number;
  /** Why nothing more can be read. */
  failure: QuireError | undefined;
  /** The size of the portion that is not used up yet. */
  heldBytes = 0;
  /** Called when a read ends. It may outlast the pull that has begun it. */
  onRead = (): void => {};
  /** Whether the queue may have to wait for earlier messages of its keys. See `awaitAncestors`. */
  isHeld: boolean;
  /** While it is held: the messages that its group has left before the fence, and since when. */
  readonly progress: { remaining?: number; sinceMs: number };
  readonly #routing: Routing;
  readonly #reader: ReturnType<typeof follow>;
  #records: Iterator<QueueRecord, undefined> | undefined;
  #next: QueueRecord | undefined;
  /** The offset after the last record that was taken. */
  #takenTo: number;
  #readTo: number;
  #isReading = false;
  #earliestSinceMs: number;

  /** The call lasts as long as the connection. Its permissions and quotas apply to all reads. */
  constructor(routing: Routing, start: CursorStart, call: SessionCall) {
    const { topic, topicId, partition, filter } = start;
    this.start = start;
    this.earliest = start.earliest;
    this.latest = start.latest;
    this.#routing = routing;
    this.#takenTo = start.offset;
    this.#readTo = start.offset;
    this.isHeld = routing.view.topic(topic)?.growths !== undefined;
    this.#earliestSinceMs = routing.clock.monotonicMs();
    this.progress = { sinceMs: this.#earliestSinceMs };
    const from = { kind: "offset", offset: offset(start.offset) } as const;
    this.#reader = follow(routing, { topic, topicId, partition, filter, listing: { group: start.group } }, from, call);
  }

  /** Undefined if the cursor must read first. */
  get next(): QueueRecord | undefined {
    return this.#next;
  }

  /** The offset of `next`, or else the first one that is not read yet. It passes gaps and filtered records. */
  get position(): number {
    return this.#next?.offset ?? this.#readTo;
  }

  /** Whether a pull from this offset would begin with `next`. */
  isAt(offset: number): boolean {
    return offset >= this.#takenTo && offset <= this.position;
  }

  advance(): void {
    if (this.#next !== undefined) this.#takenTo = this.#next.offset + 1;
    this.#next = this.#records?.next().value;
    if (this.#next !== undefined) return;
    this.#records = undefined;
    this.heldBytes = 0;
  }

  /** Resolves when a read has ended, with or without records, or after `waitMs`. Only if there is no `next`. */
  read(room: Room, waitMs: number): Promise<void> {
    room.charge(0);
    if (!this.#isReading) void this.#read(room);
    return new Promise((resolve) => {
      const timer = this.#routing.clock.after(waitMs, resolve);
      this.onRead = () => {
        room.charge(this.heldBytes);
        timer.cancel();
        resolve();
      };
    });
  }

  /** Reads do not tell the first offset. Clients only show it, so no pull waits for it, and a failure keeps it. */
  refreshEarliest(call: CallContext): void {
    const nowMs = this.#routing.clock.monotonicMs();
    if (nowMs - this.#earliestSinceMs < pullLimits.earliestMs) return;
    this.#earliestSinceMs = nowMs;
    offsetAt(this.#routing, this.start, { kind: "earliest" }, call).then(
      (earliest) => (this.earliest = earliest),
      () => undefined,
    );
  }

  close(): void {
    this.onRead = () => {};
    this.#reader.close();
  }

  /** Memory is taken only when records have arrived, because thousands of reads may wait for the same one. */
  async #read({ memory, portionBytes }: Room): Promise<void> {
    const charge = memory.newCharge();
    const admit: AdmitRead = (take) =>
      memory.whenFree(() => {
        const read = take(portionBytes());
        if (read !== undefined) charge(plainBytesOf(read));
        return read;
      });
    this.#isReading = true;
    try {
      this.#hold(await this.#reader.next(pullLimits.portionBytesMax, admit));
    } catch (thrown) {
      this.failure = toQuireError(thrown);
    }
    this.#isReading = false;
    this.onRead();
    charge(0);
  }

  #hold({ batches, nextOffset, readableOffset }: FollowedBatches): void {
    this.#records = recordsOf(batches);
    this.heldBytes = bodyBytesOf(batches);
    this.advance();
    this.#readTo = nextOffset;
    this.latest = Math.max(this.latest, readableOffset, nextOffset);
  }
}

/** The most that a selection copies from a read. A Kafka batch need not tell its uncompressed size. */
function plainBytesOf({ batches }: FollowedBatches): number {
  let bytes = 0;
  for (const { body, uncompressedBytes } of batches) bytes += Math.max(body.length, uncompressedBytes);
  return batches.some(({ isKafkaBatch }) => isKafkaBatch) ? Math.max(bytes, pullLimits.portionBytesMax) : bytes;
}
