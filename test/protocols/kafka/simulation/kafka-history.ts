/**
 * Finds those anomalies of Jepsen's Kafka workload (jepsen.tests.kafka) that need offsets. The ledger finds lost and
 * unseen writes, duplicates, and reads of refused records.
 */
import type { Stored } from "../../../simulation/checkers/ledger/key-ledger.ts";
import { nameOf, type Place } from "../../../simulation/checkers/ledger/sent.ts";
import { type Violation, violation } from "../../../simulation/checkers/violation.ts";

export interface Seen extends Place {
  readonly value: string;
  readonly timestampMs: number;
}

/** One partition in the response to a fetch. It covers the offsets from `from` to before `to`. */
export interface Poll {
  readonly reader: string;
  readonly partition: number;
  readonly from: number;
  readonly to: number;
  readonly isCommitted: boolean;
  readonly records: readonly Seen[];
}

/** A search by time with `read_committed`, and its result. */
interface Lookup extends Place {
  readonly reader: string;
  readonly timestampMs: number;
}

const histories = new WeakMap<object, KafkaHistory>();

/** Returns the history that all Kafka clients of a stage share. */
export function historyOf(stage: object): KafkaHistory {
  return histories.getOrInsertComputed(stage, () => new KafkaHistory());
}

export class KafkaHistory {
  /** The values of transactions whose producers have not asked for a commit. */
  readonly undecided = new Set<string>();
  /** The records of each transaction whose producer has asked for a commit. */
  readonly transactions: (readonly Seen[])[] = [];
  readonly lookups: Lookup[] = [];
  readonly #polls: Poll[] = [];
  /** By partition and offset. */
  readonly #seen: (Seen | undefined)[][] = [];
  #first: Violation | undefined;

  /** Keeps a violation until the end, when the run knows whether a deceptive fault excuses it. */
  complain(invariant: string, subject: string, actual: string): void {
    this.#first ??= violation(invariant, subject, "no such anomaly", actual);
  }

  /** Returns the offset after the last record that a client has written or read. */
  endOf(partition: number): number {
    return this.#seen[partition]?.length ?? 0;
  }

  /** @param earlier the record that the producer has written to the partition before */
  wrote(writer: string, record: Seen, earlier: Seen | undefined): void {
    if (earlier !== undefined && earlier.offset >= record.offset)
      this.complain("nonmonotonic-send", writer, `${describe(record)} after ${describe(earlier)}`);
    this.#saw(writer, record);
  }

  polled(poll: Poll): void {
    this.#polls.push(poll);
    let next = poll.from;
    for (const record of poll.records) {
      if (record.offset < next) this.complain("nonmonotonic-poll", poll.reader, `${describe(record)} below ${next}`);
      next = record.offset + 1;
      // Transactions can only read each other's records in a cycle (G1c) if one reads before the other commits.
      if (poll.isCommitted && this.undecided.has(record.value))
        this.complain("dirty-read", poll.reader, `${describe(record)} before its commit`);
      this.#saw(poll.reader, record);
    }
  }

  /** @param stored the committed records at the end, as gRPC shows them @throws Violation */
  check(stored: readonly Stored[] = []): void {
    const logs: (string | undefined)[][] = [];
    for (const record of stored) {
      const log = logs[record.partition] ?? [];
      logs[record.partition] = log;
      log[record.offset] = record.value;
      const seen = this.#seen[record.partition]?.[record.offset];
      if (seen !== undefined) this.#saw("the final read", { ...seen, value: record.value });
    }
    // An open transaction may hide the end of a log.
    const isAborted = ({ partition, offset }: Place): boolean =>
      offset < (logs[partition]?.length ?? 0) && logs[partition]?.[offset] === undefined;
    for (const { reader, partition, from, to, isCommitted, records } of this.#polls) {
      const offsets = new Set(records.map(({ offset }) => offset));
      for (let offset = from; offset < to; offset++)
        if (logs[partition]?.[offset] !== undefined && !offsets.has(offset))
          this.complain("poll-skip", reader, `no record at ${partition}:${offset}`);
      const aborted = isCommitted ? records.find(isAborted) : undefined;
      if (aborted !== undefined) this.complain("aborted-read", reader, describe(aborted));
    }
    for (const records of this.transactions) {
      const lost = records.find(isAborted);
      const kept = records.find(({ partition, offset }) => logs[partition]?.[offset] !== undefined);
      if (lost && kept) this.complain("torn-transaction", kept.value, `it is committed without ${describe(lost)}`);
    }
    for (const { reader, partition, offset, timestampMs } of this.lookups) {
      const isWrong = (seen: Seen | undefined): boolean =>
        seen !== undefined &&
        logs[partition]?.[seen.offset] !== undefined &&
        seen.timestampMs >= timestampMs !== (seen.offset === offset);
      const wrong = this.#seen[partition]?.slice(0, offset + 1).find(isWrong);
      const actual = wrong && `${offset} for ${timestampMs}, and ${describe(wrong)} has ${wrong.timestampMs}`;
      if (actual !== undefined) this.complain("a search by time finds the first late record", reader, actual);
    }
    if (this.#first !== undefined) throw this.#first;
  }

  #saw(client: string, record: Seen): void {
    const log = this.#seen[record.partition] ?? [];
    this.#seen[record.partition] = log;
    const known = log[record.offset] ?? record;
    if (known.value !== record.value)
      this.complain("inconsistent-offsets", client, `${describe(record)}, and before ${known.value}`);
    log[record.offset] = record;
  }
}

const describe = (record: Seen): string => nameOf({ value: record.value, place: record });
