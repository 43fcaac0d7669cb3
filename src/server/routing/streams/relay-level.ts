import { features } from "../../../base/feature-level.js";
import { requireFeature } from "../../../base/refusals.js";
import type { ClusterView } from "../../../core/cluster/view.js";
import { checkReady } from "../topics.js";

/**
 * Also applies if this broker leads all partitions at present, because a leader may move.
 *
 * @throws QuireError NOT_READY, FEATURE_LEVEL_UNSUPPORTED
 */
export function checkRelayLevel(view: ClusterView): void {
  checkReady(view);
  requireFeature(view, features.relay);
}
