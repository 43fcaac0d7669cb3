import { type LogIndex, logIndex } from "../../../base/ids.ts";
import type { WriteGroupMark } from "../../../base/records/frame-codec.ts";
import type { Durable, EntryPlace } from "./log-state.ts";

/**
 * The entries of a write group that is being written. A truncation during the write lowers `last` and `end`. If `last`
 * is then below `first`, the group contains no entries any more.
 */
export interface PendingGroup {
  readonly first: LogIndex;
  last: LogIndex;
  end: EntryPlace;
}

export const hasEntries = ({ first, last }: PendingGroup): boolean => last >= first;

/** Tracks how far the entries of a log are written to its segments, synced and reported. Does no IO. */
export class WriteState {
  #durable: Durable;
  #written: Pick<Durable, "index" | "place">;
  #submitted: LogIndex;
  #reported: LogIndex;
  #group: PendingGroup | undefined;
  #groupNumber: number;
  #groupPosition = 0;

  constructor(durable: Durable) {
    this.#durable = durable;
    this.#written = durable;
    this.#submitted = durable.index;
    this.#reported = durable.index;
    this.#groupNumber = durable.group + 1;
  }

  /** The end of the entries that are synced in the segments. */
  get durable(): Durable {
    return this.#durable;
  }

  /** The end of the entries that are written to the segments, synced or not. */
  get written(): Pick<Durable, "index" | "place"> {
    return this.#written;
  }

  /** The log index of the last entry that was written to the segments or is being written to them. */
  get submitted(): LogIndex {
    return this.#submitted;
  }

  /**
   * The write group of the next frame, and the frame's position in it. No write group with a higher number is on disk,
   * not even in part.
   */
  get mark(): WriteGroupMark {
    return { group: this.#groupNumber, groupPosition: this.#groupPosition };
  }

  /** Marks the group as being written to the journal or to the segments. */
  begin(group: PendingGroup): void {
    this.#group = group;
  }

  /** Marks the group as being written to the segments. */
  submit(group: PendingGroup & { readonly frames: number }): void {
    this.begin(group);
    this.#groupPosition += group.frames;
    this.#submitted = group.last;
  }

  /** Marks the current write as ended, successfully or not. */
  end(): void {
    this.#group = undefined;
  }

  /** Marks the entries of the group as written to the segments. */
  wrote({ last, end }: PendingGroup): void {
    this.#written = { index: last, place: end };
  }

  /** Marks all written entries as synced, and begins the next write group. */
  synced(): void {
    const { index, place } = this.#written;
    this.#durable = { index, place, group: this.#groupNumber };
    this.#groupNumber += 1;
    this.#groupPosition = 0;
  }

  /** Marks the entries through `index` as reported. Returns false if they already were. */
  report(index: LogIndex): boolean {
    if (index <= this.#reported) return false;
    this.#reported = index;
    return true;
  }

  /** Adapts the state to a truncation. `last` is the last remaining entry, and `place` is its end. */
  cut(last: LogIndex, place: EntryPlace): void {
    if (this.#group !== undefined && this.#group.last > last) {
      this.#group.last = last;
      this.#group.end = place;
    }
    if (this.#written.index > last) this.#written = { index: last, place };
    if (this.#durable.index > last) this.#durable = { index: last, place, group: this.#lastUsedGroup };
    this.#submitted = logIndex(Math.min(this.#submitted, last));
    this.#reported = logIndex(Math.min(this.#reported, last));
  }

  /** Adapts the state to the removal of all entries. The next entry follows `start` and is written at `place`. */
  reset(start: LogIndex, place: EntryPlace): void {
    if (this.#group !== undefined) this.#group.last = logIndex(this.#group.first - 1);
    this.#durable = { index: start, place, group: this.#lastUsedGroup };
    this.#written = this.#durable;
    this.#submitted = start;
    this.#reported = start;
  }

  /**
   * The last write group with frames that may be on disk. A removal of synced entries also discards an unsynced group
   * after them. If a checkpoint did not cover that group, recovery would take its frames for proof that synced entries
   * are missing.
   */
  get #lastUsedGroup(): number {
    return this.#groupPosition > 0 ? this.#groupNumber : this.#durable.group;
  }
}
