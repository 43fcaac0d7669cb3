import { indexPlus, type LogIndex, logIndex, type Offset, offset, type Term, term } from "../../../src/base/ids.ts";
import { EntryKind } from "../../../src/base/records/entry-kind.ts";
import type { LogPosition } from "../../../src/core/consensus/types.ts";
import { CommittedProducers } from "./committed-producers.ts";
import type { KnownEntries, KnownEntry } from "./known-entries.ts";
import { ReplicaLog } from "./replica-log.ts";

const START: LogPosition = { index: logIndex(0), term: term(0) };

/** The committed entries of a replica set. They form one log, which only grows. */
export class CommittedLog {
  readonly #log = new ReplicaLog({ start: START, lastIndex: START.index, termRuns: [] });
  /** The last entry that the leader of each term committed. Terms and indexes rise. */
  readonly #ends: { readonly by: Term; through: LogIndex }[] = [];
  readonly producers = new CommittedProducers();
  readonly #byOffset = new Map<Offset, LogIndex>();
  #trimmedBefore = offset(0);

  get last(): LogPosition {
    return this.#log.last;
  }

  /** Records below this offset may be deleted. */
  get trimmedBefore(): Offset {
    return this.#trimmedBefore;
  }

  termAt(index: LogIndex): Term | undefined {
    return this.#log.termAt(index);
  }

  /**
   * Returns the last entry that leaders of terms below `next` committed. The leader of the term `next` must have it.
   */
  lastBefore(next: Term): LogPosition {
    const end = this.#ends.findLast(({ by }) => by < next);
    if (end === undefined) return START;
    return { index: end.through, term: this.#log.termAt(end.through) ?? term(0) };
  }

  /** Returns the index of the entry whose records begin at `baseOffset`. */
  indexOfOffset(baseOffset: Offset): LogIndex | undefined {
    return this.#byOffset.get(baseOffset);
  }

  extend(entry: KnownEntry, by: Term): void {
    this.#log.append(entry);
    const end = this.#ends.at(-1);
    // The leader of an earlier term may still commit entries. The later leader already had them when it was elected.
    if (end !== undefined && end.by >= by) end.through = entry.index;
    else this.#ends.push({ by, through: entry.index });
    if (entry.kind === EntryKind.records) this.#byOffset.set(entry.baseOffset, entry.index);
    if (entry.trimsBefore !== undefined && entry.trimsBefore > this.#trimmedBefore)
      this.#trimmedBefore = entry.trimsBefore;
  }

  /** Forgets the offsets of the entries below `index`. */
  forgetBelow(index: LogIndex, known: KnownEntries): void {
    for (let at = known.first; at < index; at = indexPlus(at, 1)) {
      const entry = known.find({ index: at, term: this.#log.termAt(at) ?? term(0) });
      if (entry !== undefined) this.#byOffset.delete(entry.baseOffset);
    }
  }
}
