import type { Lane } from "../../base/scheduler/scheduler.ts";

/**
 * Calls `map` for each item, with at most `atATime` calls in progress. Returns the results in the order of the items.
 *
 * @param lane paces the calls. Items that wait for no IO would otherwise keep the event loop until the last one.
 */
export async function mapSome<T, U>(
  items: readonly T[],
  atATime: number,
  map: (item: T) => Promise<U>,
  lane?: Pick<Lane, "pace">,
): Promise<U[]> {
  const results: U[] = [];
  let next = 0;
  const work = async (): Promise<void> => {
    while (next < items.length) {
      const turn = lane?.pace();
      if (turn !== undefined) await turn;
      // The item is chosen after the wait, so that the calls begin in the order of the items.
      const at = next++;
      if (at < items.length) results[at] = await map(items[at] as T);
    }
  };
  await Promise.all(Array.from({ length: Math.min(atATime, items.length) }, work));
  return results;
}
