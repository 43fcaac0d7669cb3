import { type Sliced, scan } from "../../base/scheduler/sliced.ts";

/** Comparing two references costs nanoseconds. */
const PLACES_PER_YIELD = 256;

export interface ReplacedRow<Row> {
  /** The position of the row's list. */
  readonly list: number;
  readonly before: Row;
  readonly row: Row;
}

/**
 * The rows of several brokers by their key, over successive snapshots. A broker keeps the order of its rows, and an
 * unchanged row is the same object, so the changes can be found without reading the rows.
 */
export class RowJoin<Key, Row> {
  readonly #keyOf: (row: Row) => Key;
  #lists: readonly (readonly Row[])[] | undefined;
  #byKey = new Map<Key, Row[]>();

  constructor(keyOf: (row: Row) => Key) {
    this.#keyOf = keyOf;
  }

  rowsOf(key: Key): readonly Row[] {
    return this.#byKey.get(key) ?? [];
  }

  /** Returns the rows that were replaced since the last call. Undefined if any were added or removed. */
  *update(lists: readonly (readonly Row[])[]): Sliced<readonly ReplacedRow<Row>[] | undefined> {
    const replaced = yield* this.#compare(lists);
    if (replaced === undefined) {
      this.#byKey = new Map();
      for (const rows of lists) yield* scan(rows, (row) => this.#add(row));
    } else {
      yield* scan(replaced, ({ before, row }) => {
        const rows = this.#byKey.get(this.#keyOf(row)) ?? [];
        rows[rows.indexOf(before)] = row;
      });
    }
    this.#lists = lists;
    return replaced;
  }

  *#compare(lists: readonly (readonly Row[])[]): Sliced<ReplacedRow<Row>[] | undefined> {
    if (this.#lists?.length !== lists.length) return undefined;
    const replaced: ReplacedRow<Row>[] = [];
    for (const [list, rows] of lists.entries()) {
      const former = this.#lists[list];
      if (former?.length !== rows.length) return undefined;
      for (let at = 0; at < rows.length; at++) {
        if (at % PLACES_PER_YIELD === 0) yield;
        if (rows[at] === former[at]) continue;
        const change = { list, before: former[at] as Row, row: rows[at] as Row };
        if (this.#keyOf(change.row) !== this.#keyOf(change.before)) return undefined;
        replaced.push(change);
      }
    }
    return replaced;
  }

  #add(row: Row): void {
    const rows = this.#byKey.get(this.#keyOf(row));
    if (rows === undefined) this.#byKey.set(this.#keyOf(row), [row]);
    else rows.push(row);
  }
}
