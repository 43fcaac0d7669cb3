import type { FinalRead, History, Moment, Poll, ReadRecord, Seek, Send, Trim } from "./client-history.ts";

/** The part of a history that concerns one partition. */
export class PartitionHistory {
  readonly name: string;
  readonly sends: Send[] = [];
  readonly reads: (Seek | Poll)[] = [];
  readonly trims: Trim[] = [];
  finalRead: FinalRead | undefined;
  isDeleted = false;

  constructor(name: string) {
    this.name = name;
  }

  /** Records below this offset may be missing at `moment`. */
  trimmedBefore(moment: Moment): number {
    let before = 0;
    for (const trim of this.trims) if (trim.committed <= moment && trim.before > before) before = trim.before;
    return before;
  }

  /** All records that readers got. */
  *recordsRead(): Iterable<{ readonly record: ReadRecord; readonly by: string }> {
    for (const read of this.reads)
      if (read.kind === "poll") for (const record of read.records) yield { record, by: read.reader };
    for (const record of this.finalRead?.records ?? []) yield { record, by: "the final read" };
  }
}

export function byPartition(history: History): Map<string, PartitionHistory> {
  const partitions = new Map<string, PartitionHistory>();
  const of = (name: string): PartitionHistory => {
    return partitions.getOrInsertComputed(name, () => new PartitionHistory(name));
  };
  for (const send of history.sends) of(send.partition).sends.push(send);
  for (const read of history.reads) of(read.partition).reads.push(read);
  for (const trim of history.trims) of(trim.partition).trims.push(trim);
  for (const read of history.finalReads) of(read.partition).finalRead = read;
  for (const name of history.deleted) of(name).isDeleted = true;
  return partitions;
}

/** The offset of each value and the value at each offset, according to all reads and acknowledgements. */
export class VersionOrder {
  readonly #values: (string | undefined)[] = [];
  /** The first offset of each value. */
  readonly #offsets = new Map<string, number>();
  readonly #repeated = new Map<string, Set<number>>();
  readonly conflicts: { readonly offset: number; readonly values: readonly [string, string] }[] = [];

  constructor(partition: PartitionHistory) {
    // Reads first, because a record that was read certainly exists.
    for (const { record } of partition.recordsRead()) this.#add(record.offset, record.value);
    for (const { acks, outcome, value } of partition.sends)
      if (acks === "quorum" && outcome.kind === "acknowledged") this.#add(outcome.offset, value);
  }

  /** The values with more than one offset. */
  get repeated(): ReadonlyMap<string, ReadonlySet<number>> {
    return this.#repeated;
  }

  #add(offset: number, value: string): void {
    const there = this.#values[offset];
    if (there === undefined) this.#values[offset] = value;
    else if (there !== value) this.conflicts.push({ offset, values: [there, value] });
    const before = this.#offsets.get(value);
    if (before === undefined) this.#offsets.set(value, offset);
    else if (before !== offset) {
      const all = this.#repeated.get(value);
      if (all === undefined) this.#repeated.set(value, new Set([before, offset]));
      else all.add(offset);
    }
  }
}
