/**
 * When a table is full, 1 / `PRODUCERS_PER_FORGOTTEN` of its producers are removed together, which makes room for
 * several new ones.
 */
const PRODUCERS_PER_FORGOTTEN = 64;

/**
 * Chooses the producers that a full table forgets: the oldest ones of the owners that have at least half as many as the
 * largest owner. A user who floods the table soon is that owner, and displaces only its own producers. Coordinators
 * call this when they apply an entry, so the choice must never change.
 *
 * @param producers the longest unused first
 */
export function producersToForget<Producer>(
  producers: readonly Producer[],
  tableSize: number,
  ownerOf: (producer: Producer) => unknown,
): Producer[] {
  const counts = new Map<unknown, number>();
  let largest = 0;
  for (const producer of producers) {
    const owner = ownerOf(producer);
    const count = (counts.get(owner) ?? 0) + 1;
    counts.set(owner, count);
    largest = Math.max(largest, count);
  }
  return producers
    .filter((producer) => 2 * (counts.get(ownerOf(producer)) ?? 0) >= largest)
    .slice(0, Math.ceil(tableSize / PRODUCERS_PER_FORGOTTEN));
}
