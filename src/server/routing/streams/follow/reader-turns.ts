import type { Clock, Timer } from "../../../../base/ports.ts";
import type { FollowedBatches } from "./feed-reader.ts";
import { followLimits } from "./follow-limits.ts";

/** The part of a `FeedReader` that takes turns. */
export interface TurnTaker<Read> {
  readonly needsFetch: boolean;
  poll(bytesMax: number): Read | undefined;
}

/** Lets the partitions of one client take turns, with one read per turn. */
export class ReaderTurns<Read = FollowedBatches> {
  readonly #clock: Clock;
  readonly #wake: () => void;
  /** The readers that may have records, in the order of their turns. */
  readonly #ready = new Set<TurnTaker<Read>>();
  /** The readers that have requested a backlog and not taken it yet. */
  readonly #fetching = new Map<TurnTaker<Read>, Timer>();
  /** The readers that wait for a place in `#fetching`, in their order. */
  readonly #postponed = new Set<TurnTaker<Read>>();

  /** `wake` is called when `isIdle` may have become false. */
  constructor(clock: Clock, wake: () => void) {
    this.#clock = clock;
    this.#wake = wake;
  }

  get isIdle(): boolean {
    return this.#ready.size === 0;
  }

  ready(reader: TurnTaker<Read>): void {
    this.#fetching.get(reader)?.cancel();
    this.#ready.add(reader);
    this.#wake();
  }

  /** Returns the batches of the next reader that has any. @throws QuireError as `FeedReader.poll` */
  take(bytesMax: number): Read | undefined {
    for (const reader of this.#ready) {
      this.#ready.delete(reader);
      const { needsFetch } = reader;
      if (needsFetch && !this.#beginFetch(reader)) continue;
      const read = reader.poll(bytesMax);
      if (read !== undefined || !needsFetch) this.#endFetch(reader);
      if (read === undefined) continue;
      this.#ready.add(reader);
      return read;
    }
    return undefined;
  }

  close(): void {
    for (const timer of this.#fetching.values()) timer.cancel();
  }

  #beginFetch(reader: TurnTaker<Read>): boolean {
    if (!this.#fetching.has(reader) && this.#fetching.size >= followLimits.fetches) {
      this.#postponed.add(reader);
      return false;
    }
    this.#reserve(reader);
    return true;
  }

  /** Passes the place directly to the reader that has waited longest, so that the others cannot overtake it. */
  #endFetch(reader: TurnTaker<Read>): void {
    this.#fetching.get(reader)?.cancel();
    if (!this.#fetching.delete(reader)) return;
    const [next] = this.#postponed;
    if (next === undefined) return;
    this.#postponed.delete(next);
    this.#reserve(next);
    this.ready(next);
  }

  #reserve(reader: TurnTaker<Read>): void {
    const timer = this.#clock.after(followLimits.fetchMs, () => this.#endFetch(reader));
    this.#fetching.set(reader, timer);
  }
}
