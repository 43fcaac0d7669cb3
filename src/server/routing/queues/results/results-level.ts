import { JOB_FEATURES_LEVEL } from "../../../../base/feature-level.js";
import { changesKeeping } from "../../../../base/queues/queue-settings.js";
import { checkJobFeaturesEnabled } from "../../../../base/refusals.js";
import type { ConfigureQueue } from "../../../../core/cluster/queue-info.js";
import type { Routing } from "../../routing.js";

/** @throws QuireError FEATURE_LEVEL_UNSUPPORTED, NOT_READY */
export function checkResultsLevel({ view }: Routing): void {
  checkJobFeaturesEnabled(view, "results and lookups of jobs");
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
  return routing.view.featureLevel < JOB_FEATURES_LEVEL ? { ...request, settings } : request;
}
