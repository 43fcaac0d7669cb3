import { QuireError } from "../../../base/errors.ts";
import { features } from "../../../base/feature-level.ts";
import { requireFeature } from "../../../base/refusals.ts";
import type { StoreAdmin } from "../../../base/topics/stored-topics.ts";
import type { ClusterView } from "../../../core/cluster/view.ts";
import type { Routing } from "../routing.ts";
import { checkReady } from "../topics.ts";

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
