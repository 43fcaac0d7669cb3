import { JOB_FEATURES_LEVEL } from "../../base/feature-level.js";
import { jobFeaturesNotEnabled } from "../../base/refusals.js";
import { clusterService } from "../../wire/services.js";
import type { CallLimits } from "./calls.js";
import type { Metadata } from "./metadata.js";

/**
 * Returns the feature level. Asks the cluster if the known one is below `needed`, because it may just have been raised.
 *
 * @internal
 */
export async function levelFor({ calls, cache }: Metadata, needed: number, limits: CallLimits): Promise<number> {
  if (cache.featureLevel >= needed) return cache.featureLevel;
  return (await calls.call(clusterService.GetMetadata, { pageSize: 1 }, limits)).metadata?.featureLevel || 1;
}

/**
 * A broker of an earlier release would ignore the new fields.
 *
 * @throws QuireError FEATURE_LEVEL_UNSUPPORTED
 * @internal
 */
export async function checkJobFeatures(metadata: Metadata, what: string, limits: CallLimits): Promise<void> {
  const featureLevel = await levelFor(metadata, JOB_FEATURES_LEVEL, limits);
  if (featureLevel < JOB_FEATURES_LEVEL) throw jobFeaturesNotEnabled(featureLevel, what);
}
