import type { StoreAdmin } from "../../../base/topics/stored-topics.js";
import type { BalanceAdmin } from "../../../core/cluster/balance-info.js";
import type { BrokersAdmin } from "../../../core/cluster/broker-info.js";
import type { QuorumAdmin } from "../../../core/cluster/controller/quorum-admin.js";
import type { GroupVersionAdmin } from "../../../core/cluster/group-info.js";
import type { MovesAdmin } from "../../../core/cluster/move-info.js";
import type { SectionsAdmin } from "../../../core/cluster/section-info.js";

/** The parts of the controller that answer the `ControllerCalls`. */
export type OperationsAdmin = MovesAdmin &
  BrokersAdmin &
  BalanceAdmin &
  GroupVersionAdmin &
  SectionsAdmin &
  QuorumAdmin & { readonly store?: StoreAdmin | undefined };
