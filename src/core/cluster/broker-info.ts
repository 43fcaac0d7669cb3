/** The port through which brokers are drained and removed. */
import type { NodeId } from "../../base/ids.ts";

/** See `BrokerInfo.state`. An `active` broker is in normal service. */
export type BrokerState = "active" | "drained" | "leaving";

export interface RemovalOptions {
  /**
   * The broker that takes the replicas of a leaving broker. Without it, a broker that is already leaving keeps its
   * successor.
   */
  readonly successor?: NodeId | undefined;
  /** Whether the removal may leave too few machines or racks to keep the replicas apart. */
  readonly allowFewerDomains?: boolean | undefined;
}

/** Only the controller accepts these requests, like those of `ClusterAdmin`. */
export interface BrokersAdmin {
  /**
   * Stores the state of a broker, which need not be connected. Resolves before leaderships and replicas have moved.
   * `active` cancels a drain or a removal. `drained` does not change a leaving broker. A broker is removed when it is
   * absent from `ClusterView.brokers`. Idempotent until then.
   * @throws QuireError FEATURE_LEVEL_UNSUPPORTED, BROKER_NOT_FOUND, NOT_ENOUGH_BROKERS if a topic needs the broker, its
   *   machine or its rack, INVALID_FIELD for an unfit successor
   */
  setBrokerState(nodeId: NodeId, state: BrokerState, options?: RemovalOptions): Promise<void>;
  /**
   * Throws if `setBrokerState` would refuse to let the broker leave. Changes nothing. The controller decides, because
   * other brokers may lack the newest changes.
   */
  checkRemoval(nodeId: NodeId, options: RemovalOptions): void;
}
