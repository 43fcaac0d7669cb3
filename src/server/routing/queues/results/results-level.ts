import { features } from "../../../../base/feature-level.js";
import { requireFeature } from "../../../../base/refusals.js";
import type { Routing } from "../../routing.js";

/** @throws QuireError FEATURE_LEVEL_UNSUPPORTED, NOT_READY */
export function checkResultsLevel({ view }: Routing): void {
  requireFeature(view, features.jobFeatures, "results and lookups of jobs need");
}
