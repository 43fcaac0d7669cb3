import { Slots, withSlot } from "../../../../base/algorithms/slots.ts";
import { assert } from "../../../../base/assert.ts";
import { QuireError } from "../../../../base/errors.ts";
import { logIndex } from "../../../../base/ids.ts";
import { ByteWriter } from "../../../../core/broker/formats/bytes.ts";
import { corruptEntry } from "../../../../core/broker/formats/corrupt-entry.ts";
import type { LeaderServices } from "../../../../core/broker/leader-services.ts";
import { PartitionState } from "../../../../core/broker/partition/partition-state.ts";
import { historyOf } from "../../../../core/broker/tiers/state/history-of.ts";
import type { TopicPartition } from "../../../../core/cluster/view.ts";
import { EntryKind, type Leadership, type Replica } from "../../../../core/replica/replica-ports.ts";
import type { CountDropped } from "../../model/losses.ts";
import { findRows } from "./find-rows.ts";
import type { Row } from "./name-table.ts";
import {
  type Change,
  type Copy,
  DELETED,
  type Progress,
  withValue,
  writeChange,
  writeProgress,
} from "./retained-entry.ts";
import { retainedLimits } from "./retained-limits.ts";
import { RetainedState } from "./retained-state.ts";

export interface RetainedStoreOptions {
  readonly local: LeaderServices;
  readonly at: TopicPartition;
  readonly replica: Replica;
  readonly dropped: CountDropped;
  /** Called before a new message or deletion is proposed. */
  readonly onStoring: (key: string) => void;
  /** See `Progress.homeVersion`. */
  readonly homeVersion: () => number;
}

/**
 * Reads and changes the retained messages of a partition during one term of its leader. Its methods throw a
 * `QuireError` after the term.
 */
export class RetainedStore {
  readonly local: LeaderServices;
  readonly at: TopicPartition;
  readonly replica: Replica;
  readonly state: RetainedState;
  readonly #options: RetainedStoreOptions;
  readonly #leadership: Leadership;
  readonly #reads = new Slots(retainedLimits.reads);
  readonly #changes = new Slots(1);

  constructor(options: RetainedStoreOptions) {
    const { local, at, replica } = options;
    assert(replica.machine instanceof PartitionState, "retained messages belong to partitions");
    this.local = local;
    this.at = at;
    this.replica = replica;
    this.state = replica.machine.stateOf(RetainedState);
    this.#options = options;
    this.#leadership = replica.leadership;
  }

  get isLed(): boolean {
    return this.#leadership.isLed;
  }

  check(): void {
    if (!this.isLed) throw this.notReady("their leader has changed");
  }

  notReady(why: string): QuireError {
    const { topic, partition } = this.at;
    return new QuireError(
      "NOT_READY",
      `the retained messages of ${topic}/${partition} are not ready, because ${why}; try again in a moment`,
      {
        details: { topic, partition },
      },
    );
  }

  readonly pause = async (): Promise<void> => {
    await this.local.scheduler.background("housekeeping").turn();
    this.check();
  };

  /**
   * Runs one task at a time. Only such a task may call `write` and `add`, so the state does not change between its
   * decision and its commit.
   */
  exclusively<Result>(task: () => Promise<Result>): Promise<Result> {
    return withSlot(this.#changes, task);
  }

  /**
   * Writes new messages and deletions of different names, except those for which the table has no room. Returns how
   * many it has written.
   */
  async add(copies: readonly Copy[], progress: Partial<Progress> = {}): Promise<number> {
    const { table, count } = this.state;
    const { messages, tableBytes } = retainedLimits;
    let room = messages - count;
    let refused = 0;
    const admitted = copies.filter(({ key, value }) => {
      if (count + copies.length <= messages && table.bytes < tableBytes) return true;
      const row = table.get(key);
      const growth = Math.sign(value.length) - Math.sign(row?.bytes ?? 0);
      const fits = (growth <= 0 || room > 0) && (row !== undefined || table.bytes < tableBytes);
      if (fits) room -= growth;
      else refused += growth;
      return fits;
    });
    for (const { key } of admitted) this.#options.onStoring(key);
    await this.write(admitted, progress);
    this.#options.dropped("retained_limit", refused, { ...this.at, messagesMax: messages, nameBytesMax: tableBytes });
    return admitted.length;
  }

  /**
   * Commits at least one entry. Only the last one has the new progress, because a successor may find only the first
   * ones.
   */
  async write(changes: readonly Change[], progress: Partial<Progress> = {}): Promise<void> {
    this.check();
    const former = { ...this.state.progress, homeVersion: this.#options.homeVersion() };
    const parts = [new ByteWriter()];
    for (const change of changes) {
      const { length } = parts.at(-1) as ByteWriter;
      if (length > 0 && length + (typeof change === "string" ? 0 : change.value.length) > retainedLimits.entryBytes)
        parts.push(new ByteWriter());
      writeChange(parts.at(-1) as ByteWriter, change);
    }
    const proposed = parts.map(({ written }, at) => {
      const isFollowed = at < parts.length - 1;
      const head = new ByteWriter();
      writeProgress(head, { ...former, ...(isFollowed ? {} : progress), revision: former.revision + at + 1 });
      const body = Buffer.concat([head.written, written]);
      return new Promise((resolve) =>
        this.#leadership.propose({ kind: EntryKind.retainedMessages, body }, resolve, { isFollowed }),
      );
    });
    const failure = (await Promise.all(proposed)).find((outcome) => outcome instanceof Error);
    if (failure !== undefined) throw this.notReady(`a change has failed (${failure.message})`);
  }

  /** Whether the row is still the one of its key. */
  has({ key, index }: Row): boolean {
    return this.state.table.get(key)?.index === index;
  }

  /** Returns the wanted rows in slices, with a pause after each. */
  async *slices(isWanted: (row: Row) => boolean): AsyncGenerator<readonly Row[]> {
    for (let after: string | undefined = ""; after !== undefined; await this.pause()) {
      const { rows, next } = findRows(this.state.table, { after }, (row) => (isWanted(row) ? "take" : "skip"));
      if (rows.length > 0) yield rows;
      after = next;
    }
  }

  /**
   * Returns the rows with their values. A value counts as deleted if an operator has recovered the partition from a
   * replica without its entry.
   */
  async read(rows: readonly Row[]): Promise<Copy[]> {
    const values = new Map<Row, Buffer>();
    const stored = rows.filter(({ bytes }) => bytes > 0);
    const reads = [...Map.groupBy(stored, ({ index }) => index)].map(async ([index, together]) => {
      const body = await this.entry(index);
      if (body !== undefined)
        for (const row of together) values.set(row, Buffer.from(body.subarray(row.position, row.position + row.bytes)));
      else if (!together.every((row) => this.has(row)))
        throw this.notReady("some were carried forward during the read");
    });
    await Promise.all(reads);
    return rows.map((row) => withValue(row, values.get(row) ?? DELETED));
  }

  /** Returns the body of an entry, or undefined if the log no longer has it. */
  async entry(index: number): Promise<Buffer | undefined> {
    const log = historyOf(this.replica);
    try {
      const [frame] = await withSlot(this.#reads, () => log.read(logIndex(index), logIndex(index), 0));
      if (frame?.kind !== EntryKind.retainedMessages) throw corruptEntry(`entry ${index} has no retained messages`);
      return frame.body;
    } catch (thrown) {
      this.check();
      if (index <= log.logStart.index) return undefined;
      throw thrown;
    }
  }
}
