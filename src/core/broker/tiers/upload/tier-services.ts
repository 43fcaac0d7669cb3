import type { Clock, ClusterTime, Logger } from "../../../../base/ports.ts";
import type { ClusterView } from "../../../cluster/view.ts";
import type { Replica } from "../../../replica/replica-ports.ts";
import type { Pages } from "../objects/pages.ts";
import type { StoreClaim, TierSettings, TierStore } from "../tiers-port.ts";
import type { Transfers } from "./transfers.ts";

/** What the tiered partitions of one broker share. */
export interface TierServices {
  readonly store: TierStore;
  readonly claim: StoreClaim;
  readonly pages: Pages;
  readonly transfers: Transfers;
  readonly settings: TierSettings;
  readonly view: ClusterView;
  readonly clock: Clock;
  readonly time: ClusterTime;
  readonly logger: Logger;
  readonly stopped: AbortSignal;
}

export interface TieredPartition {
  readonly services: TierServices;
  readonly replica: Replica;
  /** Its folder in the store. */
  readonly folder: string;
}
