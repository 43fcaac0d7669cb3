import type { Clock, Random } from "../../base/ports.ts";
import type { QueueGroupReport, RowsCursor, RowsPage, TopicReport } from "../../core/links/broker-report.ts";
import { agedReport } from "./aging-report.ts";

/** A page of this size is encoded and decoded in a few milliseconds. */
const PAGE_ROWS_MAX = 500;
/** Above this number of deleted rows, the feed forgets them, and the other brokers read all rows again. */
const DELETED_MAX = 10_000;

interface Change {
  readonly serial: number;
  readonly atMs: number;
  /** Undefined if the row was deleted. */
  readonly row: TopicReport | QueueGroupReport | undefined;
}

/**
 * The rows on topics and queue groups in the order of their last measurement. Another broker reads only those after its
 * cursor, and keeps them in a `RowMirror`.
 */
export class RowFeed {
  readonly #clock: Pick<Clock, "monotonicMs">;
  readonly #random: Pick<Random, "uuid">;
  /** By the name of the topic, or the id of the queue group. */
  readonly #changes = new Map<string | number, Change>();
  readonly #deleted = new Set<string | number>();
  #epoch: string | undefined;
  #serial = 0;

  constructor(clock: Pick<Clock, "monotonicMs">, random: Pick<Random, "uuid">) {
    this.#clock = clock;
    this.#random = random;
  }

  set(row: TopicReport | QueueGroupReport): void {
    const key = "topic" in row ? row.topic : row.id;
    this.#deleted.delete(key);
    this.#append(key, row);
  }

  delete(key: string | number): void {
    if (this.#changes.get(key)?.row === undefined) return;
    this.#append(key, undefined);
    if (this.#deleted.add(key).size <= DELETED_MAX) return;
    for (const deleted of this.#deleted) this.#changes.delete(deleted);
    this.#deleted.clear();
    this.#epoch = undefined;
  }

  /** Begins with the first row if the cursor belongs to another epoch. */
  page(cursor: RowsCursor): RowsPage {
    this.#epoch ??= this.#random.uuid();
    const after = cursor.epoch === this.#epoch ? cursor.serial : 0;
    const nowMs = this.#clock.monotonicMs();
    const [topics, queues]: [TopicReport[], QueueGroupReport[]] = [[], []];
    const [deletedTopics, deletedQueues]: [string[], number[]] = [[], []];
    let last = after;
    let count = 0;
    this.#changes.forEach(({ serial, atMs, row }, key) => {
      if (serial <= after || count++ >= PAGE_ROWS_MAX) return;
      last = serial;
      if (row !== undefined && "topic" in row) topics.push(row);
      else if (row !== undefined) queues.push(agedReport(row, nowMs - atMs));
      else if (typeof key === "string") deletedTopics.push(key);
      else deletedQueues.push(key);
    });
    const hasMore = count > PAGE_ROWS_MAX;
    return { epoch: this.#epoch, serial: last, hasMore, topics, queues, deletedTopics, deletedQueues };
  }

  #append(key: string | number, row: Change["row"]): void {
    this.#changes.delete(key);
    this.#changes.set(key, { serial: ++this.#serial, atMs: this.#clock.monotonicMs(), row });
  }
}
