import type { StoreAdmin } from "../../base/topics/stored-topics.js";
import type { BalanceAdmin } from "../../cluster/balance-info.js";
import type { BrokersAdmin } from "../../cluster/broker-info.js";
import type { QuorumAdmin } from "../../cluster/controller/quorum-admin.js";
import type { GroupVersionAdmin } from "../../cluster/group-info.js";
import type { MovesAdmin } from "../../cluster/move-info.js";
import type { MqttAdmin } from "../../cluster/mqtt-info.js";

/** The parts of the controller that answer a `ControllerRequest`. */
export type OperationsAdmin = MovesAdmin &
  BrokersAdmin &
  BalanceAdmin &
  GroupVersionAdmin &
  MqttAdmin &
  QuorumAdmin & { readonly store?: StoreAdmin | undefined };
