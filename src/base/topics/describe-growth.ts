import type { Growth } from "./growth.ts";

const PARTITIONS_NAMED = 5;

/** `partition 1`, `partitions 1, 3`, `partitions 0, 1, 2, 3, 4 and 7 more` */
export function namePartitions(partitions: readonly number[]): string {
  const more = partitions.length - PARTITIONS_NAMED;
  const named = partitions.slice(0, PARTITIONS_NAMED).join(", ");
  return `${partitions.length === 1 ? "partition" : "partitions"} ${named}${more > 0 ? ` and ${more} more` : ""}`;
}

/** Says what a growth in progress lacks, without a subject. */
export function describeGrowth({ from, to, fences }: Growth): string {
  const parents = fences.flatMap((fence, parent) => (fence === null ? parent : []));
  const noun = parents.length === 1 ? "fence" : "fences";
  return `is growing from ${from} to ${to} partitions, and waits for the ${noun} of ${namePartitions(parents)}`;
}
