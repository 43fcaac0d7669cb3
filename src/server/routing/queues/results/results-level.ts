import { features } from "../../../../base/feature-level.ts";
import { requireFeature } from "../../../../base/refusals.ts";
import type { Routing } from "../../routing.ts";

/** @throws QuireError FEATURE_LEVEL_UNSUPPORTED, NOT_READY */
export function checkResultsLevel({ view }: Routing): void {
  requireFeature(view, features.jobFeatures, "results and lookups of jobs need");
}
