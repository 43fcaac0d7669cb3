import { features, supports } from "../../base/feature-level.js";
import { prefixedTopic } from "../../base/queues/flow-link.js";
import { featureRefusal } from "../../base/refusals.js";
import type { CopiedRange } from "../../client/copy/copier.js";
import { jobsOf, usesJobFeatures, withRenamedLinks } from "../../core/broker/formats/copied-jobs.js";
import { at, type MirrorContext, sideError } from "./mirror-context.js";

/**
 * Returns the range with the target's topic names in its flows.
 *
 * @throws QuireError FEATURE_LEVEL_UNSUPPORTED if the target would misread its jobs
 */
export async function prepareJobFeatures(
  { target, choice: { prefix } }: MirrorContext,
  range: CopiedRange,
): Promise<CopiedRange> {
  if (range.batches.every(({ jobs }) => jobs.length === 0)) return range;
  const calls = await target.backupCalls();
  if (!supports(calls, features.jobFeatures) && range.batches.some((batch) => jobsOf(batch).some(usesJobFeatures))) {
    const featureLevel = await at("target", calls.currentLevel());
    if (!supports(featureLevel, features.jobFeatures))
      throw sideError("target", featureRefusal(features.jobFeatures, featureLevel));
  }
  return prefix === ""
    ? range
    : {
        ...range,
        batches: range.batches.map((batch) => withRenamedLinks(batch, (topic) => prefixedTopic(prefix, topic))),
      };
}
