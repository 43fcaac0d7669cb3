/** Operations on lists that may be too long for one turn of the event loop. */
import type { Lane } from "./lane.js";
import { runSliced, type Sliced } from "./sliced.js";

type Visitor = Pick<Lane, "each">;

/** The items that are sorted, merged or serialized without a pause. */
const RUN_ITEMS = 32;

export async function mapInTurns<Item, Result>(
  lane: Visitor,
  items: Iterable<Item>,
  map: (item: Item) => Result,
): Promise<Result[]> {
  const results: Result[] = [];
  await lane.each(items, (item) => void results.push(map(item)));
  return results;
}

export async function filterInTurns<Item>(
  lane: Visitor,
  items: Iterable<Item>,
  keeps: (item: Item) => boolean,
): Promise<Item[]> {
  const kept: Item[] = [];
  await lane.each(items, (item) => void (keeps(item) && kept.push(item)));
  return kept;
}

/** Returns a sorted copy. Equal items keep their order. */
export const sortInTurns = <Item>(
  lane: Visitor,
  items: readonly Item[],
  compare: (a: Item, b: Item) => number,
): Promise<Item[]> => runSliced(lane, mergeSort(items, compare));

function* mergeSort<Item>(items: readonly Item[], compare: (a: Item, b: Item) => number): Sliced<Item[]> {
  if (items.length <= RUN_ITEMS) return items.toSorted(compare);
  const half = items.length >> 1;
  const left = yield* mergeSort(items.slice(0, half), compare);
  const right = yield* mergeSort(items.slice(half), compare);
  const merged: Item[] = [];
  let [leftAt, rightAt] = [0, 0];
  while (leftAt < left.length && rightAt < right.length) {
    const isLeft = compare(left[leftAt] as Item, right[rightAt] as Item) <= 0;
    if (merged.push((isLeft ? left[leftAt++] : right[rightAt++]) as Item) % RUN_ITEMS === 0) yield;
  }
  return merged.concat(left.slice(leftAt), right.slice(rightAt));
}

/** Like `JSON.stringify`, for a long list or a plain object whose fields are long lists. */
export async function jsonInTurns(lane: Visitor, value: unknown): Promise<string> {
  if (Array.isArray(value) && value.length > RUN_ITEMS)
    return `[${(await mapInTurns(lane, value, (item) => JSON.stringify(item) ?? "null")).join()}]`;
  if (typeof value !== "object" || value === null || Array.isArray(value) || !Object.values(value).some(Array.isArray))
    return JSON.stringify(value);
  const fields: string[] = [];
  for (const [name, field] of Object.entries(value))
    if (field !== undefined) fields.push(`${JSON.stringify(name)}:${await jsonInTurns(lane, field)}`);
  return `{${fields.join()}}`;
}
