import { features, supports } from "../../../../base/feature-level.js";
import { changesKeeping } from "../../../../base/queues/queue-settings.js";
import { requireFeature } from "../../../../base/refusals.js";
import type { ConfigureQueue } from "../../../../core/cluster/queue-info.js";
import type { Routing } from "../../routing.js";

/** @throws QuireError FEATURE_LEVEL_UNSUPPORTED, NOT_READY */
export function checkResultsLevel({ view }: Routing): void {
  requireFeature(view, features.jobFeatures, "results and lookups of jobs need");
}

/**
 * Below their feature level, removes the settings about finished jobs if they are the defaults.
 *
 * @throws QuireError as `checkResultsLevel` otherwise
 */
export function withCheckedKeeping(
  routing: Routing,
  request: Omit<ConfigureQueue, "kind">,
): Omit<ConfigureQueue, "kind"> {
  if (changesKeeping(request.settings)) checkResultsLevel(routing);
  const { keepFinishedMs: _ms, keepFinishedBytes: _bytes, ...settings } = request.settings;
  return !supports(routing.view, features.jobFeatures) ? { ...request, settings } : request;
}
