/** Partition numbers by topic id. Each list is sorted, not empty, and has no duplicates. */
export type PartitionSet = Readonly<Record<string, readonly number[]>>;

export const NO_PARTITIONS: PartitionSet = {};

/** Collects partitions in any order. */
export function partitionSet(lists: Iterable<readonly [topicId: string, partitions: Iterable<number>]>): PartitionSet {
  const topics = new Map<string, Set<number>>();
  for (const [topicId, partitions] of lists) {
    for (const partition of partitions) {
      topics.getOrInsertComputed(topicId, () => new Set()).add(partition);
    }
  }
  return Object.fromEntries(
    [...topics].map(([topicId, partitions]) => [topicId, [...partitions].sort((a, b) => a - b)]),
  );
}

export const isEmpty = (set: PartitionSet): boolean => Object.keys(set).length === 0;
export const union = (sets: readonly PartitionSet[]): PartitionSet =>
  partitionSet(sets.flatMap((set) => Object.entries(set)));
export const intersection = (a: PartitionSet, b: PartitionSet): PartitionSet => select(a, b, true);
export const difference = (a: PartitionSet, b: PartitionSet): PartitionSet => select(a, b, false);
export const overlap = (a: PartitionSet, b: PartitionSet): boolean => !isEmpty(intersection(a, b));
export const isSubset = (a: PartitionSet, b: PartitionSet): boolean => isEmpty(difference(a, b));
export const isSameSet = (a: PartitionSet, b: PartitionSet): boolean => a === b || (isSubset(a, b) && isSubset(b, a));

function select(from: PartitionSet, other: PartitionSet, isInOther: boolean): PartitionSet {
  const selected: Record<string, readonly number[]> = {};
  for (const [topicId, partitions] of Object.entries(from)) {
    const others = new Set(other[topicId]);
    const kept = partitions.filter((partition) => others.has(partition) === isInOther);
    if (kept.length > 0) selected[topicId] = kept;
  }
  return selected;
}
