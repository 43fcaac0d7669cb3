import { type Feature, features, supports } from "../../base/feature-level.ts";
import { requireFeature } from "../../base/refusals.ts";
import { clusterService } from "../../wire/services.ts";
import type { CallLimits } from "./calls.ts";
import type { Metadata } from "./metadata.ts";

/**
 * Returns the feature level. Asks the cluster if the known one lacks the feature, because it may just have been raised.
 *
 * @internal
 */
export async function levelFor({ calls, cache }: Metadata, feature: Feature, limits: CallLimits): Promise<number> {
  if (supports(cache, feature)) return cache.featureLevel;
  return (await calls.call(clusterService.GetMetadata, { pageSize: 1 }, limits)).metadata?.featureLevel || 1;
}

/**
 * Refuses job options that the cluster's feature level lacks. A broker of an earlier release would ignore the new
 * fields.
 *
 * @throws QuireError FEATURE_LEVEL_UNSUPPORTED
 * @internal
 */
export async function checkJobFeatures(metadata: Metadata, what: string, limits: CallLimits): Promise<void> {
  const featureLevel = await levelFor(metadata, features.jobFeatures, limits);
  requireFeature(featureLevel, features.jobFeatures, `${what} need`);
}
