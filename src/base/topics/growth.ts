/**
 * A growth multiplies the partitions of a topic by a whole factor, and keeps the order of each key. The hash stays the
 * same, so all keys of a new partition (a child) come from one old partition (its parent). A fence divides the parent's
 * log: the records of moved keys before it are older than all records of the children.
 */
import { partitionOfKey } from "../algorithms/murmur2.ts";

export interface Growth {
  /** The number of partitions before the growth. The parent of a child `c` is `c % from`. */
  readonly from: number;
  /** The number of partitions after the growth, a multiple of `from`. */
  readonly to: number;
  /** For each parent, the first offset after its fence; null until the fence is recorded. */
  readonly fences: readonly (number | null)[];
}

export interface GrownTopic {
  readonly partitions: number;
  /** Oldest first. Only the last one can lack fences, and its `to` is then the number of partitions. */
  readonly growths?: readonly Growth[] | undefined;
}

/** An ancestor or a descendant, and the fence between the two partitions, which is an offset of the older one. */
export interface Relative {
  readonly partition: number;
  readonly fence: number | null;
}

/** Returns the growth that still lacks fences, if there is one. */
export function growthInProgress({ growths }: Pick<GrownTopic, "growths">): Growth | undefined {
  const last = growths?.at(-1);
  return last?.fences.includes(null) ? last : undefined;
}

/** Returns the partition of a key. A key stays in its parent until the parent's fence is recorded. */
export function routeKey(topic: GrownTopic, key: Uint8Array): number {
  const partition = partitionOfKey(key, topic.partitions);
  const last = topic.growths?.at(-1);
  return last?.fences[partition % last.from] === null ? partition % last.from : partition;
}

/** Returns the divisor with which `routeKey` reaches a partition now. */
export function routedByOf(topic: GrownTopic, partition: number): number {
  const last = topic.growths?.at(-1);
  return last?.fences[partition] === null ? last.from : topic.partitions;
}

/** Whether a partition accepts records. A child does not until the fence of its parent is recorded. */
export function isOpen({ growths }: Pick<GrownTopic, "growths">, partition: number): boolean {
  const last = growths?.at(-1);
  return last === undefined || partition < last.from || last.fences[partition % last.from] !== null;
}

/**
 * Returns the partitions that had the keys of `partition` before, nearest first. The parent alone is not enough: its
 * fence can be at offset 0 while it waits for its own parent.
 */
export function ancestorsOf({ growths }: Pick<GrownTopic, "growths">, partition: number): readonly Relative[] {
  const ancestors: Relative[] = [];
  let child = partition;
  for (const { from, to, fences } of growths?.toReversed() ?? []) {
    if (child < from || child >= to) continue;
    child %= from;
    ancestors.push({ partition: child, fence: fences[child] ?? null });
  }
  return ancestors;
}

/** Returns the partitions that have `partition` as an ancestor, sorted by number. */
export function descendantsOf({ growths }: Pick<GrownTopic, "growths">, partition: number): readonly Relative[] {
  const descendants: Relative[] = [];
  for (const { from, to, fences } of growths ?? []) {
    if (partition >= from) continue;
    const parents = [{ partition, fence: fences[partition] ?? null }, ...descendants];
    for (let first = from; first < to; first += from)
      for (const parent of parents) descendants.push({ partition: first + parent.partition, fence: parent.fence });
  }
  return descendants;
}

/**
 * Combines two reports about one topic, of which either may be out of date. Growths are only added, and a fence is only
 * recorded or lowered.
 */
export function mergeGrowths(
  known: readonly Growth[] | undefined,
  reported: readonly Growth[] | undefined,
): readonly Growth[] | undefined {
  if (known === undefined || reported === undefined) return known ?? reported;
  const [longer, shorter] = known.length > reported.length ? [known, reported] : [reported, known];
  return longer.map((growth, at) => ({
    ...growth,
    fences: growth.fences.map((fence, parent) => {
      const other = shorter[at]?.fences[parent] ?? null;
      return fence === null || other === null ? (fence ?? other) : Math.min(fence, other);
    }),
  }));
}
