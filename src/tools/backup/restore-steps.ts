import { QuireError } from "../../base/errors.ts";
import { features, supports } from "../../base/feature-level.ts";
import { featureRefusal } from "../../base/refusals.ts";
import { plural } from "../../base/text/format.ts";
import { compactionOf } from "../../base/topics/cleanup.ts";
import {
  COMPACTED_WITHOUT_FENCES,
  type GrowthStep,
  growthSteps,
  lacksFences,
  WITHOUT_FENCES,
} from "../../base/topics/growth-steps.ts";
import type { TopicDescription } from "../../client/index.ts";
import type { TopicPoint } from "./restore-point.ts";

/** Returns the steps in which a restored topic gets its partitions. */
export const restoreSteps = ({ partitions, growths }: TopicPoint): [GrowthStep, ...GrowthStep[]] =>
  growthSteps({ partitions: partitions.length, growths });

/** @throws QuireError FEATURE_LEVEL_UNSUPPORTED if a compacted topic would lose its fences */
export function checkFenceLevel(topics: readonly TopicPoint[], featureLevel: number): void {
  const found = topics.find(({ growths, settings }) => growths !== undefined && compactionOf(settings) !== undefined);
  if (found === undefined || supports(featureLevel, features.growth)) return;
  throw featureRefusal(
    features.growth,
    featureLevel,
    `topic ${found.name} ${COMPACTED_WITHOUT_FENCES}; fences need`,
    "run quire cluster upgrade, or choose other topics with --topic",
  );
}

/**
 * Refuses a target topic that lacks the fences of its source. A topic that has the children already cannot get their
 * fences. @throws QuireError TOPIC_ALREADY_EXISTS
 */
export function checkPrepared(found: TopicDescription, source: TopicPoint): void {
  if (!lacksFences(found, source)) return;
  throw new QuireError(
    "TOPIC_ALREADY_EXISTS",
    `topic ${found.name} exists and lacks the fences of the backup; delete it, or create it with ` +
      `${plural(restoreSteps(source)[0].partitions, "partition")}, and the restore adds the others`,
    { details: { topic: found.name } },
  );
}

/** Concerns an attached topic, and one whose restore began below the level of growths. */
export function fenceWarnings(found: TopicDescription | undefined, source: TopicPoint): string[] {
  if (found === undefined || !lacksFences(found, source)) return [];
  return [
    `topic ${found.name} exists without the fences of the backup, ${WITHOUT_FENCES}; ` +
      `to keep them, restore under another name with --rename ${source.name}=NAME`,
  ];
}
