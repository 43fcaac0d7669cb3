import { features } from "../../../base/feature-level.ts";
import { requireFeature } from "../../../base/refusals.ts";
import type { ClusterView } from "../../../core/cluster/view.ts";
import { checkReady } from "../topics.ts";

/**
 * Also applies if this broker leads all partitions at present, because a leader may move.
 *
 * @throws QuireError NOT_READY, FEATURE_LEVEL_UNSUPPORTED
 */
export function checkRelayLevel(view: ClusterView): void {
  checkReady(view);
  requireFeature(view, features.relay);
}
