import type { WithAuthorship } from "../../base/access/authors.ts";
import { features } from "../../base/feature-level.ts";
import { normalFilter } from "../../base/filters/filter.ts";
import { changesKeeping, hasTenantLimits, type QueueSettings } from "../../base/queues/queue-settings.ts";
import { requireFeature } from "../../base/refusals.ts";
import type { QueueMessage } from "../../wire/generated/messages.ts";
import { queueService } from "../../wire/services.ts";
import type { CallLimits } from "../connection/calls.ts";
import { checkJobFeatures, levelFor } from "../connection/check-level.ts";
import type { Metadata } from "../connection/metadata.ts";
import { checkResultsLevel } from "./job-lookup.ts";

/** @internal */
export interface QueueConfiguration extends WithAuthorship {
  readonly topic: string;
  readonly group: string;
  readonly settings: Partial<QueueSettings>;
  readonly mustExist?: boolean;
  readonly fromLatest?: boolean;
  readonly shareGroup?: true;
}

/**
 * Creates or changes a queue group.
 *
 * @throws QuireError FEATURE_LEVEL_UNSUPPORTED, and the errors of `ConfigureQueue`
 * @internal
 */
export async function configureQueue(
  client: Metadata,
  request: QueueConfiguration,
  limits: CallLimits,
): Promise<QueueMessage> {
  if (changesKeeping(request.settings)) await checkResultsLevel(client, limits);
  // A broker of an earlier release would ignore the filter, and create a group that gets all records.
  if (normalFilter(request.settings.filter) !== undefined) {
    const featureLevel = await levelFor(client, features.filters, limits);
    requireFeature(featureLevel, features.filters);
  }
  if (hasTenantLimits(request.settings)) await checkJobFeatures(client, "limits for each tenant", limits);
  return (await client.calls.call(queueService.ConfigureQueue, request, limits)).queue as QueueMessage;
}
