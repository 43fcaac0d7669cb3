import { type GrowthStep, growthSteps, lacksFences, WITHOUT_FENCES } from "../../base/topics/growth-steps.js";
import type { TopicDescription } from "../../client/index.js";
import type { TopicPoint } from "./restore-point.js";

/** Returns the steps in which a restored topic gets its partitions. */
export const restoreSteps = ({ partitions, growths }: TopicPoint): [GrowthStep, ...GrowthStep[]] =>
  growthSteps({ partitions: partitions.length, growths });

/** A topic that has the new partitions already cannot get their fences. */
export function fenceWarnings(found: TopicDescription | undefined, source: TopicPoint): string[] {
  if (found === undefined || !lacksFences(found, source)) return [];
  return [
    `topic ${found.name} exists without the fences of the backup, ${WITHOUT_FENCES}; ` +
      `to keep them, restore under another name with --rename ${source.name}=NAME`,
  ];
}
