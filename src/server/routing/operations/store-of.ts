import { QuireError } from "../../../base/errors.js";
import { features } from "../../../base/feature-level.js";
import { requireFeature } from "../../../base/refusals.js";
import type { StoreAdmin } from "../../../base/topics/stored-topics.js";
import type { ClusterView } from "../../../core/cluster/view.js";
import type { Routing } from "../routing.js";
import { checkReady } from "../topics.js";

/** @throws QuireError NOT_READY, FEATURE_LEVEL_UNSUPPORTED */
export function checkTiersEnabled(view: ClusterView): void {
  checkReady(view);
  requireFeature(view, features.tiers);
}

/** @throws QuireError PRECONDITION_FAILED */
export function storeOf({ view, operationsAdmin: { store } }: Routing): StoreAdmin {
  if (store !== undefined) return store;
  throw new QuireError(
    "PRECONDITION_FAILED",
    `broker ${view.self} has no object store; set tiering.store on all brokers`,
  );
}
