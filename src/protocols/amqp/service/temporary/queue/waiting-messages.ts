import { IndexedHeap } from "../../../../../base/algorithms/indexed-heap.ts";
import type { QueueRules } from "../../../model/topology.ts";
import type { PackedMessage } from "./packed-message.ts";

/** A message in a queue. Times are monotonic. */
export interface Entry {
  readonly message: PackedMessage;
  readonly memoryBytes: number;
  readonly priority: number;
  /** The place in the queue, to which a requeued message returns. */
  sequence: number;
  /** The end of the delay while there is one, and then the time of expiry. */
  dueMs: number;
  /** The number of times that a client has returned the message. */
  returns: number;
  orderPlace: number;
  timePlace: number;
}

export function entryOf(message: PackedMessage, memoryBytes: number, { priorityMax }: QueueRules): Entry {
  const priority = Math.min(message.envelope.properties.priority ?? 0, priorityMax);
  return { message, memoryBytes, priority, sequence: 0, dueMs: 0, returns: 0, orderPlace: -1, timePlace: -1 };
}

const isAhead = (a: Entry, b: Entry): boolean =>
  a.priority === b.priority ? a.sequence < b.sequence : a.priority > b.priority;
const isEarlier = (a: Entry, b: Entry): boolean => (a.dueMs === b.dueMs ? a.sequence < b.sequence : a.dueMs < b.dueMs);

/** The messages of a queue that no consumer holds: the ready ones, and those with a delay. */
export class WaitingMessages {
  readonly #ready = new IndexedHeap("orderPlace", isAhead);
  readonly #expiring = new IndexedHeap("timePlace", isEarlier);
  readonly #delayed = new IndexedHeap("timePlace", isEarlier);
  #sequence = 0;
  #readyBytes = 0;
  #delayedUntilMs = Number.NEGATIVE_INFINITY;

  get ready(): number {
    return this.#ready.size;
  }

  get readyBytes(): number {
    return this.#readyBytes;
  }

  /** The time at which the last delay ends, or has ended. */
  get delayedUntilMs(): number {
    return this.#delayedUntilMs;
  }

  /** The next time at which a message expires or its delay ends. */
  get dueMs(): number {
    return Math.min(
      this.#expiring.first?.dueMs ?? Number.POSITIVE_INFINITY,
      this.#delayed.first?.dueMs ?? Number.POSITIVE_INFINITY,
    );
  }

  /** Whether the ready messages exceed a length limit, if `further` is counted too. */
  exceeds({ lengthMax, lengthBytesMax }: QueueRules, further?: PackedMessage): boolean {
    if (lengthMax !== undefined && this.#ready.size + (further === undefined ? 0 : 1) > lengthMax) return true;
    return lengthBytesMax !== undefined && this.#readyBytes + (further?.body.length ?? 0) > lengthBytesMax;
  }

  /** Adds a message at the end, and starts its TTL. */
  append(entry: Entry, { messageTtlMs = Number.POSITIVE_INFINITY }: QueueRules, nowMs: number): void {
    const { expiration } = entry.message.envelope.properties;
    entry.sequence = ++this.#sequence;
    entry.dueMs =
      nowMs +
      (expiration !== undefined && /^\d+$/.test(expiration)
        ? Math.min(Number(expiration), messageTtlMs)
        : messageTtlMs);
    this.restore(entry);
  }

  /** Returns a message to its place. */
  restore(entry: Entry): void {
    this.#ready.add(entry);
    if (entry.dueMs !== Number.POSITIVE_INFINITY) this.#expiring.add(entry);
    this.#readyBytes += entry.message.body.length;
  }

  delay(entry: Entry, untilMs: number): void {
    entry.sequence = ++this.#sequence;
    entry.dueMs = untilMs;
    this.#delayedUntilMs = Math.max(this.#delayedUntilMs, untilMs);
    this.#delayed.add(entry);
  }

  takeHead(): Entry | undefined {
    return this.#take(this.#ready.first);
  }

  takeExpired(nowMs: number): Entry | undefined {
    const { first } = this.#expiring;
    return first !== undefined && first.dueMs <= nowMs ? this.#take(first) : undefined;
  }

  /** Takes a message whose delay has ended. */
  takeDue(nowMs: number): Entry | undefined {
    const { first } = this.#delayed;
    if (first === undefined || first.dueMs > nowMs) return undefined;
    this.#delayed.remove(first);
    return first;
  }

  #take(entry: Entry | undefined): Entry | undefined {
    if (entry === undefined) return undefined;
    this.#ready.remove(entry);
    this.#expiring.remove(entry);
    this.#readyBytes -= entry.message.body.length;
    return entry;
  }
}
