import type { Clock, Timer } from "../../base/ports.ts";
import type { ClientOptions } from "../options/connect-options.ts";
import { WindowController } from "./window-controller.ts";

/** The smallest window, in batches: the brokers work on one while the next one is on its way. */
const BATCHES_MIN = 2;
/** A batch is overdue after this many times the expected delay. */
const OVERDUE_DELAYS = 3;
/** The fraction of the target for which a batch may wait for more records. */
const LINGER_PART = 0.25;
/**
 * Batches are large only while the bytes of this many are in flight. With fewer, brokers would be idle while the next
 * one fills.
 */
const LARGE_BATCHES_MIN = 2;

/** A batch's stay in the window. */
export interface WindowEntry {
  readonly partition: number;
  readonly bytes: number;
  readonly loadBytes: number;
  readonly enteredMs: number;
  /** Whether a key or the program has chosen the partition. */
  readonly isPinned: boolean;
  /**
   * Whether the partition has been stalled during the stay. The delay of such a batch says nothing about the other
   * partitions.
   */
  isStalled: boolean;
}

export type SendWindowOptions = Pick<
  ClientOptions,
  "sendDelayTargetMs" | "batchBytes" | "fullSpeedBatchBytes" | "bufferBytesMax"
>;

/**
 * Counts the bytes of one topic's batches from their closing to their outcome, and tells `sendAll` when to take no
 * further values. It never delays or refuses a record that the program has handed over, because the record would wait
 * just as long in another place.
 *
 * A partition is stalled if one of its batches is overdue and a later batch has been acknowledged. Its batches do not
 * count until it has an outcome again. An unavailable partition therefore stops the others only when it has filled the
 * send buffer.
 *
 * A pinned batch does not stall a partition that still answers. Its records cannot go elsewhere, so the slow partition
 * must set the pace. Other records avoid a slow partition, and its pace would cost them throughput.
 */
export class SendWindow {
  /**
   * The number of batches that records have filled. `sendAll` waits only when it has changed. A wait at any other
   * record would make batches smaller, which costs throughput, most of all with keys and many partitions.
   */
  fullBatches = 0;
  readonly #clock: Clock;
  readonly #controller: WindowController;
  /** The entries that count, oldest first. */
  readonly #entries = new Set<WindowEntry>();
  readonly #stalledPartitions = new Set<number>();
  /** The time of each partition's last acknowledgement. */
  readonly #acknowledgedMs = new Map<number, number>();
  readonly #pinned = new PinnedLoad();
  #bytes = 0;
  /** The latest time at which a batch has entered that is now acknowledged. */
  #overtakerMs = Number.NEGATIVE_INFINITY;
  /** The delay of that batch. */
  #overtakerDelayMs = 0;
  #waiting: { readonly opened: Promise<void>; readonly open: () => void } | undefined;
  #timer: Timer | undefined;
  #openedMs = Number.NEGATIVE_INFINITY;
  readonly #lingerMs: number;
  readonly #batchBytes: number;
  readonly #largeBatchBytes: number;

  constructor({ sendDelayTargetMs, batchBytes, fullSpeedBatchBytes, bufferBytesMax }: SendWindowOptions, clock: Clock) {
    this.#batchBytes = batchBytes;
    this.#largeBatchBytes = fullSpeedBatchBytes;
    this.#clock = clock;
    this.#lingerMs = sendDelayTargetMs * LINGER_PART;
    this.#controller = new WindowController({
      targetMs: sendDelayTargetMs,
      bytesMin: BATCHES_MIN * batchBytes,
      bytesMax: bufferBytesMax,
    });
  }

  /** Counts a batch that accepts no more records. */
  enter(partition: number, bytes: number, isPinned = false): WindowEntry {
    const enteredMs = this.#clock.monotonicMs();
    this.#findStalled(enteredMs);
    const entry = {
      partition,
      bytes,
      loadBytes: this.#bytes + bytes,
      enteredMs,
      isPinned,
      isStalled: this.#stalledPartitions.has(partition),
    };
    if (entry.isStalled) return entry;
    this.#bytes += bytes;
    this.#entries.add(entry);
    if (isPinned) this.#pinned.add(entry);
    return entry;
  }

  leave(entry: WindowEntry, outcome: "acknowledged" | "rejected"): void {
    const { bytes, loadBytes, enteredMs } = entry;
    const nowMs = this.#clock.monotonicMs();
    const { oldestMs } = this.#pinned;
    this.#drop(entry, nowMs);
    this.#stalledPartitions.delete(entry.partition);
    if (outcome === "acknowledged") this.#acknowledgedMs.set(entry.partition, nowMs);
    if (outcome === "acknowledged" && !entry.isStalled) {
      const pinned = { oldestMs, waitedByteMs: this.#pinned.takeWaitedByteMs(nowMs) };
      if (enteredMs > this.#overtakerMs) [this.#overtakerMs, this.#overtakerDelayMs] = [enteredMs, nowMs - enteredMs];
      this.#controller.acknowledged(
        { bytes, loadBytes, delayMs: nowMs - enteredMs, remainingBytes: this.#bytes, pinned },
        nowMs,
      );
      this.#findStalled(nowMs);
    }
    if (this.#bytes < this.#controller.refillBytes) this.#open();
  }

  get isFull(): boolean {
    return this.#bytes >= this.#controller.bytes;
  }

  /**
   * Returns how long a new batch should wait for more records. A small window leaves partitions idle, and they would
   * send a part of a batch whenever `sendAll` yields to the event loop. The wait is 0 unless `sendAll` has just waited
   * for the window.
   */
  lingerMs(nowMs: number): number {
    return nowMs - this.#openedMs < this.#controller.expectedDelayMs ? this.#lingerMs : 0;
  }

  /**
   * The size at which a batch without keys is full. The window keeps few batches in flight, so few of them share a
   * message and a sync. Larger ones make up for that while the brokers have enough to do.
   */
  get batchBytes(): number {
    return this.#bytes >= LARGE_BATCHES_MIN * this.#largeBatchBytes ? this.#largeBatchBytes : this.#batchBytes;
  }

  /**
   * Resolves at once if the window is not full, and otherwise when a part of it is free or its batches are overdue. The
   * next batch then shows whether other partitions answer, like the tail loss probe of TCP (RFC 8985).
   */
  room(): Promise<void> {
    if (!this.isFull) return Promise.resolve();
    if (this.#waiting === undefined) {
      const { promise: opened, resolve: open } = Promise.withResolvers<void>();
      this.#waiting = { opened, open };
      this.#timer = this.#clock.after(OVERDUE_DELAYS * this.#controller.expectedDelayMs, () => this.#open());
    }
    return this.#waiting.opened;
  }

  #open(): void {
    if (this.#waiting === undefined) return;
    this.#openedMs = this.#clock.monotonicMs();
    this.#timer?.cancel();
    this.#waiting.open();
    this.#waiting = undefined;
  }

  #findStalled(nowMs: number): void {
    const overdueMs = nowMs - OVERDUE_DELAYS * this.#controller.expectedDelayMs;
    // The expected delay grows with the backlog of a slow partition that still answers, so its batches would never be
    // overdue.
    const unpinnedOverdueMs = Math.max(
      overdueMs,
      nowMs - OVERDUE_DELAYS * Math.max(this.#controller.goalMs, this.#overtakerDelayMs),
    );
    for (const entry of this.#entries) {
      if (entry.enteredMs > unpinnedOverdueMs || entry.enteredMs >= this.#overtakerMs) return;
      const isAnswering = (this.#acknowledgedMs.get(entry.partition) ?? overdueMs) > overdueMs;
      if (!entry.isPinned || (entry.enteredMs <= overdueMs && !isAnswering)) this.#stall(entry.partition, nowMs);
    }
  }

  #stall(partition: number, nowMs: number): void {
    this.#stalledPartitions.add(partition);
    for (const entry of this.#entries) {
      if (entry.partition !== partition) continue;
      entry.isStalled = true;
      this.#drop(entry, nowMs);
    }
  }

  #drop(entry: WindowEntry, nowMs: number): void {
    this.#pinned.delete(entry, nowMs);
    if (this.#entries.delete(entry)) this.#bytes -= entry.bytes;
  }
}

interface PinnedBatch {
  readonly bytes: number;
  readonly enteredMs: number;
}

/**
 * Measures the pinned batches in a window: those whose partition is given by a key or by the program. Fast partitions
 * acknowledge them at once while a slow one builds a queue, so the delays of the acknowledged batches show that queue
 * much too late.
 */
class PinnedLoad {
  /** Oldest first. */
  readonly #batches = new Set<PinnedBatch>();
  #bytes = 0;
  #waitedByteMs = 0;
  #countedMs = 0;

  /** The time at which the oldest batch has entered, or infinity. */
  get oldestMs(): number {
    return this.#batches.values().next().value?.enteredMs ?? Number.POSITIVE_INFINITY;
  }

  add(batch: PinnedBatch): void {
    this.#count(batch.enteredMs);
    this.#batches.add(batch);
    this.#bytes += batch.bytes;
  }

  delete(batch: PinnedBatch, nowMs: number): void {
    if (!this.#batches.delete(batch)) return;
    this.#count(nowMs);
    this.#bytes -= batch.bytes;
  }

  /** Returns the integral of the bytes over the time since the last call. */
  takeWaitedByteMs(nowMs: number): number {
    this.#count(nowMs);
    const waitedByteMs = this.#waitedByteMs;
    this.#waitedByteMs = 0;
    return waitedByteMs;
  }

  #count(nowMs: number): void {
    this.#waitedByteMs += this.#bytes * (nowMs - this.#countedMs);
    this.#countedMs = nowMs;
  }
}
