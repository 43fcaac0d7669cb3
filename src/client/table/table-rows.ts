import { QuireError } from "../../base/errors.ts";
import type { Relative } from "../../base/topics/growth.ts";

/** A change to a table. `previous` is undefined if the key is new. */
export type TableChange<Value> =
  | { readonly kind: "set"; readonly key: string; readonly value: Value; readonly previous: Value | undefined }
  | { readonly kind: "delete"; readonly key: string; readonly value: undefined; readonly previous: Value };

/** A method and not a function, so that a `Table<string>` is also a `Table<unknown>`. @internal */
export interface TableListener<Value> {
  onChange(change: TableChange<Value>): unknown;
}

/** The latest record of a key in one partition. @internal */
export interface Row<Value> {
  readonly value: Value;
  readonly partition: number;
  readonly offset: number;
  readonly timestampMs: number;
  /** The size of the key and the serialized value. */
  readonly bytes: number;
  /** The number of the last pass over the partition that has seen the record. */
  pass: number;
  /** The next older row of the key, which is in another partition. */
  older: Row<Value> | undefined;
}

/** Whether a row is older than all records of the partition that has these ancestors. @internal */
export const isBeforeFence = (row: Row<unknown>, ancestors: readonly Relative[]): boolean =>
  ancestors.some(({ partition, fence }) => row.partition === partition && row.offset < (fence ?? 0));

/** The memory that a row needs besides its key and value, as estimated for V8. */
const ROW_BYTES = 200;
/** The memory that deleted keys may keep, as a fraction of the table's size. */
const VACATED_PART = 1 / 64;

/**
 * The content of a table. Performs no IO.
 *
 * After partitions were added without `keepOrder`, a key can have a row in several partitions. The row with the latest
 * timestamp is then visible, and a tombstone removes only the row of its own partition. If it hid the other rows too,
 * they would reappear in every table that is opened after compaction has removed the tombstone.
 *
 * @internal
 */
export class TableRows<Value> {
  /** The value is undefined for a key that was deleted recently. */
  readonly #visible = new Map<string, Row<Value> | undefined>();
  /** The keys that were deleted recently. Some may have a row again. */
  readonly #vacated = new Set<string>();
  readonly #topic: string;
  readonly #bytesMax: number;
  readonly #listener: TableListener<Value>;
  #bytes = 0;
  #vacatedBytes = 0;
  #size = 0;

  constructor(topic: string, bytesMax: number, listener: TableListener<Value>) {
    this.#topic = topic;
    this.#bytesMax = bytesMax;
    this.#listener = listener;
  }

  get size(): number {
    return this.#size;
  }

  get bytes(): number {
    return this.#bytes;
  }

  visible(key: string): Row<Value> | undefined {
    return this.#visible.get(key);
  }

  *entries(): Generator<[string, Value], undefined> {
    for (const [key, row] of this.#visible) if (row !== undefined) yield [key, row.value];
  }

  /** Returns the rows of a key, the visible one first. */
  rowsOf(key: string): Row<Value>[] {
    const rows: Row<Value>[] = [];
    for (let row = this.#visible.get(key); row !== undefined; row = row.older) rows.push(row);
    return rows;
  }

  find(key: string, partition: number): Row<Value> | undefined {
    let row = this.#visible.get(key);
    while (row !== undefined && row.partition !== partition) row = row.older;
    return row;
  }

  /**
   * Replaces the row of a key in a partition, or removes it if `row` is undefined.
   *
   * @throws QuireError TABLE_FULL, without changing anything
   */
  replace(key: string, partition: number, row: Row<Value> | undefined): void {
    const bytes = this.#bytes + sizeOf(row) - sizeOf(this.find(key, partition));
    if (bytes > this.#bytesMax) throw this.#full(bytes);
    this.#bytes = bytes;
    const before = this.#visible.get(key);
    const others = without(before, partition);
    const after = row === undefined ? others : inserted(others, row);
    if (after === before) return;
    if (after !== undefined) {
      if (before === undefined) this.#size += 1;
      this.#visible.set(key, after);
      this.#listener.onChange({ kind: "set", key, value: after.value, previous: before?.value });
    } else if (before !== undefined) {
      this.#size -= 1;
      this.#vacate(key);
      this.#listener.onChange({ kind: "delete", key, value: undefined, previous: before.value });
    }
  }

  /**
   * Removes the rows that the given pass over their partition has not seen.
   *
   * @param passes by partition number; other partitions keep their rows
   */
  removeUnseen(passes: ReadonlyMap<number, number>): void {
    for (const key of this.#visible.keys()) {
      // The oldest row goes first, so that it does not become visible for a moment.
      for (const { partition, pass } of this.rowsOf(key).reverse())
        if (pass < (passes.get(partition) ?? 0)) this.replace(key, partition, undefined);
    }
  }

  /**
   * Keeps the entry of a deleted key for a while, so that the key can use it again. V8 leaves each deleted entry of a
   * `Map` in the key's bucket until the map is full, so a key that is set and deleted repeatedly in a large table would
   * become slower each time.
   */
  #vacate(key: string): void {
    this.#visible.set(key, undefined);
    if (!this.#vacated.has(key)) this.#vacatedBytes += key.length + ROW_BYTES;
    this.#vacated.add(key);
    if (this.#vacatedBytes <= this.#bytes * VACATED_PART) return;
    for (const vacated of this.#vacated) if (this.#visible.get(vacated) === undefined) this.#visible.delete(vacated);
    this.#vacated.clear();
    this.#vacatedBytes = 0;
  }

  #full(bytes: number): QuireError {
    const topic = this.#topic;
    const limit = this.#bytesMax;
    return new QuireError(
      "TABLE_FULL",
      `the table of topic ${topic} has ${this.#size} keys and would grow to ${bytes} bytes; ` +
        `the limit is ${limit} (bytesMax). Raise it, or use read()`,
      { details: { topic, limit } },
    );
  }
}

const sizeOf = (row: Row<unknown> | undefined): number => (row === undefined ? 0 : row.bytes + ROW_BYTES);

function without<Value>(first: Row<Value> | undefined, partition: number): Row<Value> | undefined {
  if (first === undefined || first.partition === partition) return first?.older;
  first.older = without(first.older, partition);
  return first;
}

function inserted<Value>(first: Row<Value> | undefined, row: Row<Value>): Row<Value> {
  if (first === undefined || (row.timestampMs - first.timestampMs || row.partition - first.partition) > 0) {
    row.older = first;
    return row;
  }
  first.older = inserted(first.older, row);
  return first;
}
