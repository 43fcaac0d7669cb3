/**
 * Calls `map` for each item, with at most `atATime` calls in progress. Returns the results in the order of the items.
 */
export async function mapSome<T, U>(items: readonly T[], atATime: number, map: (item: T) => Promise<U>): Promise<U[]> {
  const results: U[] = [];
  let next = 0;
  const work = async (): Promise<void> => {
    for (let i = next++; i < items.length; i = next++) results[i] = await map(items[i] as T);
  };
  await Promise.all(Array.from({ length: Math.min(atATime, items.length) }, work));
  return results;
}
