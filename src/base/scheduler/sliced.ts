import type { Lane } from "./lane.ts";

/** A long computation that yields after short steps, so that `runSliced` can let other work run in between. */
export type Sliced<T> = Generator<void, T, void>;

/** Runs a computation in the turns of a lane. A short one ends within this call if the broker has time. */
export async function runSliced<T>(lane: Pick<Lane, "each">, sliced: Sliced<T>): Promise<T> {
  let result: T | undefined;
  function* steps(): Sliced<void> {
    result = yield* sliced;
  }
  await lane.each(steps(), () => undefined);
  return result as T;
}

/** Runs a computation up to its first yield at once, and returns a promise only if it has yielded. */
export function startSliced<T>(lane: Pick<Lane, "each">, sliced: Sliced<T>): T | Promise<T> {
  const first = sliced.next();
  return first.done === true ? first.value : runSliced(lane, sliced);
}

/** Visits items as a part of a computation. */
export function* visitEach<Item>(items: Iterable<Item>, visit: (item: Item) => void): Sliced<void> {
  for (const item of items) {
    visit(item);
    yield;
  }
}

/** A yield costs more than a look at a row, so `scan` yields after this many. */
const ROWS_PER_YIELD = 32;

/** Like `visitEach`, for visits that take about a microsecond. */
export function* scan<Item>(items: Iterable<Item>, visit: (item: Item) => void): Sliced<void> {
  let count = 0;
  for (const item of items) {
    visit(item);
    if (++count % ROWS_PER_YIELD === 0) yield;
  }
}

export function* filterSliced<Item>(items: Iterable<Item>, isKept: (item: Item) => boolean): Sliced<Item[]> {
  const kept: Item[] = [];
  yield* scan(items, (item) => isKept(item) && kept.push(item));
  return kept;
}

export function* mapSliced<Item, Result>(items: Iterable<Item>, map: (item: Item) => Result): Sliced<Result[]> {
  const results: Result[] = [];
  yield* scan(items, (item) => results.push(map(item)));
  return results;
}

/** Runs a computation in one go, for a caller that serves nobody else. */
export function finish<T>(sliced: Sliced<T>): T {
  for (let step = sliced.next(); ; step = sliced.next()) if (step.done === true) return step.value;
}
