/** The last processed offset of a partition in a member's generation. */
export interface ProcessedPartition {
  readonly group: string;
  readonly memberId: string;
  readonly generation: number;
  readonly topic: string;
  readonly partition: number;
  /** The offset after the last processed record. */
  readonly nextOffset: number;
}

const ENTRIES_MAX = 100;

/** What members have processed, also former ones. Late requests repeat their commits. */
export class ProcessedPartitions {
  readonly #entries: ProcessedPartition[] = [];

  add(processed: ProcessedPartition): void {
    const { memberId, generation, topic, partition } = processed;
    const at = this.#entries.findIndex(
      (entry) =>
        entry.memberId === memberId &&
        entry.generation === generation &&
        entry.topic === topic &&
        entry.partition === partition,
    );
    if (at >= 0) this.#entries[at] = processed;
    else this.#entries.push(processed);
    if (this.#entries.length > ENTRIES_MAX) this.#entries.shift();
  }

  of(group: string): readonly ProcessedPartition[] {
    return this.#entries.filter((entry) => entry.group === group);
  }
}
