import type { StoreAdmin } from "../../../base/topics/stored-topics.ts";
import type { BalanceAdmin } from "../../../core/cluster/balance-info.ts";
import type { BrokersAdmin } from "../../../core/cluster/broker-info.ts";
import type { QuorumAdmin } from "../../../core/cluster/controller/quorum-admin.ts";
import type { GroupVersionAdmin } from "../../../core/cluster/group-info.ts";
import type { MovesAdmin } from "../../../core/cluster/move-info.ts";
import type { SectionsAdmin } from "../../../core/cluster/section-info.ts";

/** The parts of the controller that answer the `ControllerCalls`. */
export type OperationsAdmin = MovesAdmin &
  BrokersAdmin &
  BalanceAdmin &
  GroupVersionAdmin &
  SectionsAdmin &
  QuorumAdmin & { readonly store?: StoreAdmin | undefined };
