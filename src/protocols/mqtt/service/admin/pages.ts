/**
 * Sorted pages from unsorted tables. A page costs a scan, because an index would cost every session memory, and every
 * message time.
 */

import { sumOf } from "../../../../base/algorithms/sum-of.ts";
import { limits } from "../../../../base/limits.ts";
import type { Lane } from "../../../../base/scheduler/scheduler.ts";
import type { MqttCounts } from "../../model/descriptions.ts";

/** The highest rank comes first, and then the lowest key. */
export interface Position {
  readonly rank: number;
  readonly key: string;
}

export interface PageQuery {
  readonly order: "name" | keyof MqttCounts;
  readonly after?: Position | undefined;
  readonly countMax: number;
}

export interface Page<Item> {
  readonly rows: readonly (Position & { readonly item: Item })[];
  /** The number of selected items on all pages. */
  readonly total: number;
  readonly hasMore: boolean;
}

/** An upper bound of the size of a row without its key. */
const ROW_BYTES = 1_024;

const compare = (a: Position, b: Position): number => b.rank - a.rank || (a.key < b.key ? -1 : a.key > b.key ? 1 : 0);

/** Scans in turns, and keeps at most two pages in memory. `select` returns undefined for a value that is left out. */
export async function scanPage<Value, Item extends Partial<MqttCounts>>(
  lane: Lane,
  values: Iterable<Value>,
  { order, after, countMax }: PageQuery,
  { select, keyOf }: { select(value: Value): Item | undefined; keyOf(item: Item): string },
): Promise<Page<Item>> {
  const rows: Page<Item>["rows"][number][] = [];
  let firstOmitted: Position | undefined;
  let total = 0;
  const trim = (): void => {
    firstOmitted = rows.sort(compare).splice(countMax)[0] ?? firstOmitted;
  };
  const visit = (value: Value): void => {
    const item = select(value);
    if (item === undefined) return;
    total += 1;
    const row = { rank: order === "name" ? 0 : (item[order] ?? 0), key: keyOf(item), item };
    if ((after && compare(row, after) <= 0) || (firstOmitted && compare(row, firstOmitted) > 0)) return;
    if (rows.push(row) >= 2 * countMax) trim();
  };
  await lane.each(values, visit);
  trim();
  return { rows, total, hasMore: firstOmitted !== undefined };
}

/**
 * The page ends with the last row of any part that has more, because that part's next row is unknown. A client that
 * moves can be in two parts.
 */
export function mergePages<Item>(parts: readonly Page<Item>[], countMax: number): Page<Item> {
  const all = parts.flatMap(({ rows }) => rows).sort(compare);
  const ends = new Set(parts.flatMap(({ rows, hasMore }) => (hasMore ? rows.slice(-1) : [])));
  const taken = new Map<string, (typeof all)[number]>();
  let read = 0;
  let bytes = 0;
  for (const row of all) {
    read += 1;
    bytes += ROW_BYTES + Buffer.byteLength(row.key);
    if (!taken.has(row.key)) taken.set(row.key, row);
    if (ends.has(row) || taken.size === countMax || bytes > limits.responseBytes) break;
  }
  return {
    rows: [...taken.values()],
    total: sumOf(parts, ({ total }) => total),
    hasMore: ends.size > 0 || read < all.length,
  };
}
