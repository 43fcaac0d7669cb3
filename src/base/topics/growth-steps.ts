import type { GrownTopic } from "./growth.ts";

/** A change of a copy's partitions. With `fences`, the copy must have the records of each parent up to its fence. */
export interface GrowthStep {
  readonly partitions: number;
  readonly keepOrder?: true;
  readonly fences?: readonly number[];
}

/**
 * Returns the steps by which a copy gets the partitions and growths of a topic, from its creation on. They end before a
 * growth that still lacks fences.
 */
export function growthSteps({ partitions, growths = [] }: GrownTopic): [GrowthStep, ...GrowthStep[]] {
  const steps: [GrowthStep, ...GrowthStep[]] = [{ partitions: growths[0]?.from ?? partitions }];
  for (const [at, { to, fences }] of growths.entries()) {
    if (!fences.every((fence) => fence !== null)) break;
    steps.push({ partitions: to, keepOrder: true, fences });
    const next = growths[at + 1]?.from ?? partitions;
    if (next > to) steps.push({ partitions: next });
  }
  return steps;
}

/** Whether a copy has partitions that its source got by a growth, but not the fences of that growth. */
export const lacksFences = (copy: GrownTopic, { growths = [] }: Pick<GrownTopic, "growths">): boolean =>
  growths.some(
    ({ from, fences }) =>
      copy.partitions > from && copy.growths?.find((growth) => growth.from === from)?.fences.join() !== fences.join(),
  );

/** Sets each fence that is missing or lies beyond the end of its parent to that end. */
export const fencesWithin = (
  { growths }: Pick<GrownTopic, "growths">,
  ends: readonly { readonly endOffset: number }[],
) =>
  growths && {
    growths: growths.map((growth) => ({
      ...growth,
      fences: growth.fences.map((fence, at) => Math.min(fence ?? Number.POSITIVE_INFINITY, ends[at]?.endOffset ?? 0)),
    })),
  };

/** The consequences of missing fences, for warnings. */
export const WITHOUT_FENCES = "so the records of a key may be read out of order, and compaction may keep old values";

/** Why a compacted topic is not copied without its fences. Its tombstones would expire, and its old values stay. */
export const COMPACTED_WITHOUT_FENCES = "is compacted, and without its fences deleted keys would come back";
