import { FILTERS_LEVEL, JOB_FEATURES_LEVEL } from "../../base/feature-level.js";
import { normalFilter } from "../../base/filters/filter.js";
import { changesKeeping, hasTenantLimits, type QueueSettings } from "../../base/queues/queue-settings.js";
import { filtersNotEnabled, jobFeaturesNotEnabled } from "../../base/refusals.js";
import type { QueueMessage } from "../../wire/messages/queue-messages.js";
import { clusterService, queueService } from "../../wire/services.js";
import type { CallLimits } from "../connection/calls.js";
import type { Metadata } from "../connection/metadata.js";
import { checkResultsLevel } from "./job-lookup.js";

/** @internal */
export interface QueueConfiguration {
  readonly topic: string;
  readonly group: string;
  readonly settings: Partial<QueueSettings>;
  readonly mustExist?: boolean;
  readonly fromLatest?: boolean;
}

/** Creates or changes a queue group. @throws QuireError FEATURE_LEVEL_UNSUPPORTED, and the errors of `ConfigureQueue` @internal */
export async function configureQueue(client: Metadata, request: QueueConfiguration, limits: CallLimits): Promise<QueueMessage> {
  const { calls, cache } = client;
  if (changesKeeping(request.settings)) await checkResultsLevel(client, limits);
  const currentLevel = async (): Promise<number> => (await calls.call(clusterService.GetMetadata, { pageSize: 1 }, limits)).metadata?.featureLevel || 1;
  // A broker of an earlier release would ignore the filter, and create a group that gets all records.
  if (normalFilter(request.settings.filter) !== undefined && cache.featureLevel < FILTERS_LEVEL) {
    const featureLevel = await currentLevel();
    if (featureLevel < FILTERS_LEVEL) throw filtersNotEnabled(featureLevel);
  }
  if (hasTenantLimits(request.settings) && cache.featureLevel < JOB_FEATURES_LEVEL) {
    const featureLevel = await currentLevel();
    if (featureLevel < JOB_FEATURES_LEVEL) throw jobFeaturesNotEnabled(featureLevel, "limits for each tenant");
  }
  return (await calls.call(queueService.ConfigureQueue, request, limits)).queue as QueueMessage;
}
