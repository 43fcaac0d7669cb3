import type { Random } from "../../../../base/ports.ts";
import type { RequestBudget } from "../../../../server/listener/request-budget.ts";
import type { Sessions } from "../../service/session-port.ts";
import type { Turn } from "./turn.ts";

/** The section `mqtt` of the settings. */
export interface MqttSettings {
  readonly inflightMax: number;
  readonly queuedMax: number;
  readonly receiveMax: number;
  readonly packetBytesMax: number;
  readonly sessionExpiryMsMax: number;
  /** 0: no limit. */
  readonly keepAliveMsMax: number;
  readonly origins: readonly string[];
}

/** The parts that all connections of a listener share. */
export interface MqttEdge {
  readonly settings: MqttSettings;
  /** The host names of this broker. */
  readonly hosts: readonly string[];
  readonly sessions: Sessions;
  readonly budget: RequestBudget;
  readonly random: Random;
  readonly turn: Turn;
}
