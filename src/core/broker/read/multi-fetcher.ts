import { assert, InvariantError } from "../../../base/assert.ts";
import { QuireError, toQuireError } from "../../../base/errors.ts";
import type { Frame } from "../../../base/records/frame.ts";
import { frameBytes } from "../../../base/records/frame-codec.ts";
import type { Replica } from "../../replica/replica-ports.ts";
import type { FetchedPartition, FetchTarget, MultiFetch, MultiFetcher } from "../data-plane-port.ts";
import { withConfirmedRange } from "../partition/confirm-read.ts";
import { offsetRange } from "../readable-range.ts";
import { Cursor } from "./cursor.ts";
import type { FetchOptions } from "./fetch.ts";
import { followedAt } from "./follower-reads.ts";
import { StoreWait } from "./store-wait.ts";

/** One partition during one fetch. */
interface Part {
  readonly target: FetchTarget;
  /** The key of the cursor among those that are kept. */
  readonly key: string;
  readonly cursor: Cursor;
  readonly frames: Frame[];
  bytes: number;
  /** Whether the next batch is readable, but does not fit into the answer. */
  isFull: boolean;
  /** Undefined until the first check has passed. */
  replica: Replica | undefined;
  error: QuireError | undefined;
}

/**
 * Answers the successive fetches of one consumer. Keeps the cursors of the last fetch, because the next one nearly
 * always continues there, and a new cursor must search the log for its offset. Holds nothing that must be closed.
 */
export class LocalMultiFetcher implements MultiFetcher {
  readonly #options: FetchOptions;
  #cursors = new Map<string, Cursor>();
  /** The fetches that wait. */
  readonly #waits = new Set<() => void>();
  readonly #wake = (): void => {
    for (const end of this.#waits) end();
  };

  constructor(options: FetchOptions) {
    this.#options = options;
  }

  async fetch(request: MultiFetch, signal: AbortSignal): Promise<(FetchedPartition | QuireError)[]> {
    const { clock } = this.#options;
    const waitUntilMs = clock.monotonicMs() + request.waitMsMax;
    const parts = this.#partsOf(request);
    const signals = request.interrupt === undefined ? [signal] : [signal, request.interrupt];
    let bytes = 0;
    let { bytesMax } = request;
    for (;;) {
      for (const part of parts) {
        // The usual partition has no new records, and costs no promise.
        if (this.#isCaughtUp(part)) continue;
        const turn = request.lane?.pace();
        if (turn !== undefined) await turn;
        bytes += await this.#read(part, bytesMax - bytes, bytes === 0, signal);
        // The answer is full. Each further partition would read a batch from disk, only to find that it does not fit
        // either.
        if (part.isFull && bytesMax - bytes < part.target.bytesMax - part.bytes) bytesMax = bytes;
      }
      const waitMs = waitUntilMs - clock.monotonicMs();
      if (bytes >= request.bytesMin || waitMs <= 0 || signals.some(({ aborted }) => aborted) || parts.some(endsWait))
        return parts.map(outcomeOf);
      if (parts.every((part) => this.#isCaughtUp(part))) await this.#waitForChange(parts, waitMs, signals);
    }
  }

  #partsOf({ targets, uncommitted }: MultiFetch): Part[] {
    const earlier = this.#cursors;
    this.#cursors = new Map();
    return targets.map((target) => {
      const { topic, partition, offset, rack } = target;
      const key = `${uncommitted ? "u" : "c"}${partition}/${topic}${rack === undefined ? "" : `/${rack}`}`;
      const cursor = earlier.get(key) ?? new Cursor(this.#options, { topic, partition, uncommitted, rack }, offset);
      cursor.storeWait ??= new StoreWait(this.#options.clock, this.#wake);
      // A partition that a request names twice gets two cursors.
      earlier.delete(key);
      if (cursor.position !== offset) cursor.seek(offset);
      this.#cursors.set(key, cursor);
      return { target, key, cursor, frames: [], bytes: 0, isFull: false, replica: undefined, error: undefined };
    });
  }

  /** Whether a read would return nothing now. The partitions that wait for the object store do so side by side. */
  #isCaughtUp(part: Part): boolean {
    if (part.error !== undefined) return true;
    try {
      part.replica = part.cursor.check();
      return part.cursor.position >= part.cursor.end(part.replica) || part.cursor.storeWait?.isPending === true;
    } catch {
      // The read meets the same error, and confirms it if necessary.
      return false;
    }
  }

  /** Returns the size of the added batches. */
  async #read(part: Part, bytesLeft: number, isFirst: boolean, signal: AbortSignal): Promise<number> {
    const { target, cursor } = part;
    const bytesMax = Math.max(0, Math.min(bytesLeft, target.bytesMax - part.bytes));
    try {
      const frames = await withConfirmedRange(this.#options, target, async () => {
        const { partitions } = this.#options;
        if (followedAt(partitions, target, cursor.position) === undefined)
          checkCommitted(target, partitions.serving(target).replica);
        part.replica = cursor.check();
        return bytesMax === 0 && !isFirst ? [] : await cursor.read(bytesMax, isFirst, () => !signal.aborted);
      });
      const before = part.bytes;
      for (const frame of frames) {
        part.frames.push(frame);
        part.bytes += frameBytes(frame);
      }
      part.isFull = frames.length === 0 && !this.#isCaughtUp(part);
      return part.bytes - before;
    } catch (thrown) {
      if (thrown instanceof InvariantError) throw thrown;
      part.error = toQuireError(thrown);
      // A connection could otherwise keep the cursors of any number of partitions that do not exist.
      this.#cursors.delete(part.key);
      return 0;
    }
  }

  #waitForChange(parts: readonly Part[], waitMs: number, signals: readonly AbortSignal[]): Promise<void> {
    const { watch, clock } = this.#options;
    return new Promise((resolve) => {
      const end = (): void => {
        for (const unwatch of watches) unwatch?.();
        this.#waits.delete(end);
        timer.cancel();
        for (const signal of signals) signal.removeEventListener("abort", end);
        resolve();
      };
      const watches = parts.map(
        ({ replica, cursor }) => replica && watch.watch(replica, () => cursor.isCaughtUp(replica) || end()),
      );
      this.#waits.add(end);
      const timer = clock.after(waitMs, end);
      for (const signal of signals) signal.addEventListener("abort", end, { once: true });
    });
  }
}

/**
 * A producer with acks=1 learns offsets before they are committed. After OFFSET_OUT_OF_RANGE, a consumer that seeks
 * there would reset its position.
 */
function checkCommitted({ topic, partition, offset }: FetchTarget, { highWatermark, log }: Replica): void {
  if (offset <= highWatermark || offset > log.endOffset) return;
  throw new QuireError(
    "NOT_READY",
    `the records of ${topic}/${partition} before offset ${offset} are not committed yet; try again in a moment`,
  );
}

/**
 * Whether a partition ends the wait: it has failed, it can add nothing more, or it has passed only offsets without
 * records.
 */
const endsWait = ({ error, isFull, frames, cursor, target }: Part): boolean =>
  error !== undefined || isFull || (frames.length === 0 && cursor.position > target.offset);

/** Batches are committed, so they are returned even if a later read has failed. */
function outcomeOf({ error, frames, replica, cursor }: Part): FetchedPartition | QuireError {
  if (error !== undefined && frames.length === 0) return error;
  assert(replica !== undefined, "a partition without an error was checked");
  return { frames, nextOffset: cursor.position, range: offsetRange(replica) };
}
