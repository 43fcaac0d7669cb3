import { QuireError } from "../../base/errors.js";
import { RELAY_LEVEL } from "../../base/feature-level.js";
import type { ClusterView } from "../../cluster/view.js";
import { checkReady } from "../topics.js";

/** Also applies if this broker leads all partitions at present, because a leader may move. @throws QuireError NOT_READY, FEATURE_LEVEL_UNSUPPORTED */
export function checkRelayLevel(view: ClusterView): void {
  checkReady(view);
  if (view.featureLevel >= RELAY_LEVEL) return;
  throw new QuireError(
    "FEATURE_LEVEL_UNSUPPORTED",
    `streams through any broker need feature level ${RELAY_LEVEL}, and the cluster has level ${view.featureLevel}; upgrade all brokers, then run: quire cluster upgrade`,
    { details: { featureLevel: RELAY_LEVEL } },
  );
}
