export interface SentLine {
  /** From 0. Lines can have equal bytes, but not equal numbers. */
  readonly number: number;
  readonly key: string;
  readonly bytes: Buffer;
}

export interface ReadLine {
  readonly partition: number;
  readonly offset: number;
  /** From the header of the record; -1 if it has none. */
  readonly number: number;
  readonly key: string;
  readonly bytes: Buffer;
}

export interface Place {
  readonly partition: number;
  readonly offset: number;
}

export interface Verdict {
  readonly sent: number;
  readonly acknowledged: number;
  /** Records that repeat a line. They are allowed, because a send with an unknown outcome is repeated. */
  readonly duplicates: number;
  /** Contradictions between sent, acknowledged and read lines: at most `DIFFERENCES_MAX`, and the number of others. */
  readonly differences: readonly string[];
}

const DIFFERENCES_MAX = 20;

/** Records the lines that were sent and acknowledged, and compares them with those that were read. */
export class Ledger {
  private readonly sent: SentLine[] = [];
  private readonly acknowledged = new Map<number, Place>();

  /** Call it in the order in which the lines are sent. */
  recordSent(line: SentLine): void {
    this.sent[line.number] = line;
  }

  recordAcknowledged(number: number, place: Place): void {
    this.acknowledged.set(number, place);
  }

  get acknowledgedCount(): number {
    return this.acknowledged.size;
  }

  /** @param read all records of all partitions, in the order in which they were read */
  compare(read: readonly ReadLine[]): Verdict {
    const differences = [...this.gaps(read), ...this.foreign(read), ...this.missing(read), ...this.disorder(read)];
    const more = differences.length - DIFFERENCES_MAX;
    return {
      sent: this.sent.length,
      acknowledged: this.acknowledged.size,
      duplicates: read.length - new Set(read.map((record) => record.number)).size,
      differences: more > 0 ? [...differences.slice(0, DIFFERENCES_MAX), `and ${more} more`] : differences,
    };
  }

  /** The offsets of a partition must increase by one. */
  private gaps(read: readonly ReadLine[]): string[] {
    const next = new Map<number, number>();
    return read.flatMap(({ partition, offset }) => {
      const expected = next.get(partition) ?? 0;
      next.set(partition, offset + 1);
      return offset === expected ? [] : [`partition ${partition}: read offset ${offset} instead of ${expected}`];
    });
  }

  /** Every record that was read must have been sent, with the same key and bytes. */
  private foreign(read: readonly ReadLine[]): string[] {
    return read.flatMap(({ number, key, bytes, partition, offset }) => {
      const line = this.sent[number];
      const at = `partition ${partition} offset ${offset}`;
      if (line === undefined) return [`${at}: a record that was never sent (line ${number})`];
      if (line.key !== key) return [`${at}: line ${number} has the key ${key} instead of ${line.key}`];
      return line.bytes.equals(bytes) ? [] : [`${at}: line ${number} differs from the bytes that were sent`];
    });
  }

  /** Every acknowledged line must be at the offset in its acknowledgement. */
  private missing(read: readonly ReadLine[]): string[] {
    const numberAt = new Map(read.map(({ partition, offset, number }) => [`${partition}/${offset}`, number]));
    return [...this.acknowledged].flatMap(([number, { partition, offset }]) => {
      const found = numberAt.get(`${partition}/${offset}`);
      if (found === number) return [];
      return [
        `line ${number} was acknowledged at partition ${partition} offset ${offset}, ` +
          `which contains ${found === undefined ? "nothing" : `line ${found}`}`,
      ];
    });
  }

  /** The lines of a key must first occur in the order in which they were sent. */
  private disorder(read: readonly ReadLine[]): string[] {
    const newest = new Map<string, number>();
    const seen = new Set<number>();
    return read.flatMap(({ number, key, partition, offset }) => {
      if (seen.has(number)) return [];
      seen.add(number);
      const before = newest.get(key) ?? -1;
      newest.set(key, Math.max(before, number));
      return number > before
        ? []
        : [`partition ${partition} offset ${offset}: line ${number} of ${key} comes after line ${before}`];
    });
  }
}
