/** Operations on lists that may be too long for one turn of the event loop. */
import type { Lane } from "./lane.ts";
import { filterSliced, runSliced } from "./sliced.ts";
import { sortSliced } from "./sort-sliced.ts";

type Visitor = Pick<Lane, "each">;

/** The items that are serialized without a pause. */
const SHORT_ITEMS = 32;

export async function mapInTurns<Item, Result>(
  lane: Visitor,
  items: Iterable<Item>,
  map: (item: Item) => Result,
): Promise<Result[]> {
  const results: Result[] = [];
  await lane.each(items, (item) => void results.push(map(item)));
  return results;
}

export const filterInTurns = <Item>(
  lane: Visitor,
  items: Iterable<Item>,
  isKept: (item: Item) => boolean,
): Promise<Item[]> => runSliced(lane, filterSliced(items, isKept));

/** Returns a sorted copy. Equal items keep their order. */
export const sortInTurns = <Item>(
  lane: Visitor,
  items: readonly Item[],
  compare: (a: Item, b: Item) => number,
): Promise<Item[]> => runSliced(lane, sortSliced(items, compare));

/** Like `JSON.stringify`, for a long list or a plain object whose fields are long lists. */
export async function jsonInTurns(lane: Visitor, value: unknown): Promise<string> {
  if (Array.isArray(value) && value.length > SHORT_ITEMS)
    return `[${(await mapInTurns(lane, value, (item) => JSON.stringify(item) ?? "null")).join()}]`;
  if (typeof value !== "object" || value === null || Array.isArray(value) || !Object.values(value).some(Array.isArray))
    return JSON.stringify(value);
  const fields: string[] = [];
  for (const [name, field] of Object.entries(value))
    if (field !== undefined) fields.push(`${JSON.stringify(name)}:${await jsonInTurns(lane, field)}`);
  return `{${fields.join()}}`;
}
