import { QuireError } from "../../base/errors.ts";
import { plural } from "../../base/text/format.ts";
import { type GrowthStep, growthSteps, lacksFences, WITHOUT_FENCES } from "../../base/topics/growth-steps.ts";
import type { TopicDescription } from "../../client/index.ts";
import type { TopicPoint } from "./restore-point.ts";

/** Returns the steps in which a restored topic gets its partitions. */
export const restoreSteps = ({ partitions, growths }: TopicPoint): [GrowthStep, ...GrowthStep[]] =>
  growthSteps({ partitions: partitions.length, growths });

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

/** Concerns an attached topic, and one whose restore began without them. */
export function fenceWarnings(found: TopicDescription | undefined, source: TopicPoint): string[] {
  if (found === undefined || !lacksFences(found, source)) return [];
  return [
    `topic ${found.name} exists without the fences of the backup, ${WITHOUT_FENCES}; ` +
      `to keep them, restore under another name with --rename ${source.name}=NAME`,
  ];
}
