import { indexPlus, type LogIndex, logIndex } from "../../../src/base/ids.ts";
import type { LogPosition } from "../../../src/core/consensus/types.ts";
import { mixBits } from "../../../src/testing/kernel/hash.ts";
import type { EntryFacts } from "./observations.ts";

/** An entry that some replica has had in its log. */
export interface KnownEntry extends EntryFacts {
  /** Hash of all entries up to this one. */
  readonly prefix: number;
  /** An entry with the same index and another term. */
  readonly other: KnownEntry | undefined;
}

/**
 * All entries that were ever in a log of a replica set. By the log matching property of Raft, an index and a term
 * identify an entry and all entries before it. So a hash for each entry represents a whole log, and two logs can be
 * compared by one entry of each.
 */
export class KnownEntries {
  readonly #entries = new Map<LogIndex, KnownEntry>();
  #first = logIndex(0);

  /** Entries below this index are forgotten. */
  get first(): LogIndex {
    return this.#first;
  }

  find({ index, term }: LogPosition): KnownEntry | undefined {
    let known = this.#entries.get(index);
    while (known !== undefined && known.term !== term) known = known.other;
    return known;
  }

  /** Returns the hash of all entries up to `at`, if they are known. */
  prefixAt(at: LogPosition): number | undefined {
    return at.index === 0 ? 0 : this.find(at)?.prefix;
  }

  /**
   * Adds an entry that follows `before` in a log. If the same index and term identified another entry so far, returns
   * that one.
   */
  add(entry: EntryFacts, before: LogPosition): KnownEntry | undefined {
    const known = this.find(entry);
    const prefixBefore = this.prefixAt(before);
    // If the entry before is forgotten, only the entries themselves can be compared.
    const prefix =
      prefixBefore === undefined ? (known?.prefix ?? 0) : mixed(mixed(prefixBefore, entry.term), entry.digest);
    if (known !== undefined) return known.digest === entry.digest && known.prefix === prefix ? undefined : known;
    const { index, term, kind, baseOffset, endOffset, digest, bodyCrc32, trimsBefore, sequences, forgets } = entry;
    const other = this.#entries.get(index);
    this.#entries.set(index, {
      index,
      term,
      kind,
      baseOffset,
      endOffset,
      digest,
      bodyCrc32,
      trimsBefore,
      sequences,
      instance: entry.instance,
      forgets,
      prefix,
      other,
    });
    return undefined;
  }

  /** Forgets the entries below `index`. */
  forgetBelow(index: LogIndex): void {
    while (this.#first < index) {
      this.#entries.delete(this.#first);
      this.#first = indexPlus(this.#first, 1);
    }
  }
}

/** Adds an integer to a 32-bit hash. */
export const mixed = (hash: number, value: number): number =>
  mixBits(Math.imul(hash, 31) + (value >>> 0) + Math.floor(value / 2 ** 32));
