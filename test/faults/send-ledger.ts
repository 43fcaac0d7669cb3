import type { ReadRecord } from "./read-record.ts";

/**
 * How often a record can be written. `at-least-once`: its client retries without idempotence. `once`: it retries with
 * idempotence.
 */
export type Kind = "at-least-once" | "at-most-once" | "once";

/** Records with the same key in a partition. They are sent in the order of their numbers and must keep it. */
export interface KeySequence {
  readonly key: string;
  readonly partition: number;
  readonly kind: Kind;
}

export interface Verdict {
  /** The number of records in this partition that were acknowledged before the read started. */
  readonly acknowledged: number;
  /** The number of them that are not at their acknowledged offset. */
  readonly lost: number;
  /** The number of repeated records, allowed or not. */
  readonly duplicates: number;
  /** Descriptions of all errors. */
  readonly differences: readonly string[];
}

type Outcome =
  | { readonly kind: "pending" }
  /** `order` counts the acknowledgements. */
  | { readonly kind: "acknowledged"; readonly offset: number; readonly order: number }
  | { readonly kind: "unknown" }
  | { readonly kind: "not-written"; readonly reason: string };

/** Returns the value of a record, which depends only on its number: about 300 bytes, sometimes 20,000. */
export function bytesOf(number: number): Buffer {
  const size = number % 97 === 0 ? 20_000 : 100 + ((number * 31) % 400);
  return Buffer.alloc(size, `${number} `);
}

/** Records the outcome of every send, and compares it with the records that are read later. */
export class SendLedger {
  readonly #sequences: readonly KeySequence[];
  readonly #outcomes: Outcome[] = [];
  #acknowledged = 0;
  #unknown = 0;
  #refused = 0;
  readonly #refusals = new Set<string>();

  constructor(sequences: readonly KeySequence[]) {
    this.#sequences = sequences;
  }

  /** The number of sends. */
  get size(): number {
    return this.#outcomes.length;
  }

  get acknowledgedCount(): number {
    return this.#acknowledged;
  }

  get unknownCount(): number {
    return this.#unknown;
  }

  get refusedCount(): number {
    return this.#refused;
  }

  /** The reasons for refused sends, each one once. */
  get refusals(): string[] {
    return [...this.#refusals];
  }

  /** Returns the sequence of a record. Consecutive numbers belong to different sequences. */
  sequenceOf(number: number): KeySequence | undefined {
    return number < 0 ? undefined : this.#sequences[number % this.#sequences.length];
  }

  /** Adds a send and returns its number. */
  add(): number {
    return this.#outcomes.push({ kind: "pending" }) - 1;
  }

  acknowledge(number: number, offset: number): void {
    this.#outcomes[number] = { kind: "acknowledged", offset, order: this.#acknowledged };
    this.#acknowledged += 1;
  }

  /** The record with this number was not sent. */
  skip(number: number): void {
    this.#outcomes[number] = { kind: "not-written", reason: "it was not sent" };
  }

  /** The send was rejected. `mayBeWritten`: its outcome is unknown. */
  reject(number: number, mayBeWritten: boolean, reason: string): void {
    this.#outcomes[number] = mayBeWritten ? { kind: "unknown" } : { kind: "not-written", reason };
    if (mayBeWritten) {
      this.#unknown += 1;
      return;
    }
    this.#refused += 1;
    this.#refusals.add(reason);
  }

  /**
   * Compares the records of a partition, read from the start, with the outcomes of the sends.
   *
   * @param due the number of acknowledgements when the read started
   */
  check(partition: number, read: readonly ReadRecord[], due: number): Verdict {
    const numbersAt = new Map(read.map(({ offset, number }) => [offset, number]));
    const differences = [...gaps(read), ...this.#contentErrors(partition, read)];
    let acknowledged = 0;
    let lost = 0;
    for (const [number, outcome] of this.#outcomes.entries()) {
      if (outcome.kind !== "acknowledged" || outcome.order >= due || this.sequenceOf(number)?.partition !== partition)
        continue;
      acknowledged += 1;
      const found = numbersAt.get(outcome.offset);
      if (found === number) continue;
      lost += 1;
      differences.push(
        `record ${number} was acknowledged at offset ${outcome.offset}, where ${found === undefined ? "there is none" : `record ${found} is`}`,
      );
    }
    const { duplicates, errors } = this.#findDuplicates(read);
    differences.push(...errors, ...this.#orderErrors(read));
    return {
      acknowledged,
      lost,
      duplicates,
      differences: differences.map((difference) => `partition ${partition}: ${difference}`),
    };
  }

  /**
   * Each record must have been sent to this partition, with this key and these bytes, and must not have been refused.
   */
  #contentErrors(partition: number, read: readonly ReadRecord[]): string[] {
    return read.flatMap(({ offset, number, key, bytes }) => {
      const outcome = this.#outcomes[number];
      const sequence = this.sequenceOf(number);
      if (outcome === undefined || sequence === undefined)
        return [`offset ${offset} holds a record that was never sent (${number})`];
      if (sequence.partition !== partition)
        return [`offset ${offset} holds record ${number}, which was sent to partition ${sequence.partition}`];
      if (sequence.key !== key)
        return [`offset ${offset}: record ${number} has the key ${key} instead of ${sequence.key}`];
      if (!bytesOf(number).equals(bytes)) return [`offset ${offset}: record ${number} has other bytes than were sent`];
      if (outcome.kind === "not-written")
        return [`offset ${offset}: record ${number} exists, although its send failed: ${outcome.reason}`];
      return [];
    });
  }

  #findDuplicates(read: readonly ReadRecord[]): { duplicates: number; errors: string[] } {
    const seen = new Set<number>();
    const errors: string[] = [];
    let duplicates = 0;
    for (const { offset, number } of read) {
      if (seen.has(number)) {
        duplicates += 1;
        const kind = this.sequenceOf(number)?.kind;
        if (kind === "at-most-once")
          errors.push(`offset ${offset}: record ${number} is repeated, although it was sent once`);
        if (kind === "once")
          errors.push(`offset ${offset}: record ${number} is repeated, although its producer is idempotent`);
      }
      seen.add(number);
    }
    return { duplicates, errors };
  }

  /** The first copies of the acknowledged records of a key must be in the order of sending. */
  #orderErrors(read: readonly ReadRecord[]): string[] {
    const newest = new Map<string, number>();
    return read.flatMap(({ offset, number, key }, at) => {
      if (this.#outcomes[number]?.kind !== "acknowledged") return [];
      const before = newest.get(key) ?? -1;
      if (number > before) newest.set(key, number);
      if (number >= before || isRepeated(read, at)) return [];
      return [`offset ${offset}: record ${number} of ${key} follows record ${before}`];
    });
  }
}

/** Whether the record at this position has an earlier copy. Slow, but seldom called. */
const isRepeated = (read: readonly ReadRecord[], at: number): boolean => {
  const number = read[at]?.number;
  return read.findIndex((record) => record.number === number) < at;
};

function gaps(read: readonly ReadRecord[]): string[] {
  return read.flatMap(({ offset }, at) => (offset === at ? [] : [`offset ${offset} was read instead of ${at}`]));
}
