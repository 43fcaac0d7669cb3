import { shown } from "../../../../base/shown.ts";
import { warnOnce } from "../../../../base/warn-once.ts";
import { UNWANTED_CHARACTER } from "../../model/deliverable.ts";
import { isShared, overlap, withoutShare } from "../../model/names.ts";
import { BRIDGE_STATES } from "../message-checks.ts";
import type { MqttRouting } from "../mqtt-routing.ts";
import { matchesSys } from "./sys-subscriptions.ts";

/** Mosquitto's plugins take their commands below this prefix. */
export const CONTROL_PREFIX = "$CONTROL/";

const REMEDIES = {
  sharedStatistic: "subscribe without $share, because shared subscriptions get no statistics",
  noStatistics: "set mqtt.sysIntervalMs above 0",
  unknownStatistic: "use a statistic that docs/reference/mqtt.md lists, or the Prometheus metrics",
  unreadableFilter: "remove the control character or noncharacter, which no MQTT topic may have",
  control: "use `quire user` and `quire rule`, because the command is only stored, like any message",
};

type Kind = keyof typeof REMEDIES;

/**
 * Warns of requests that succeed but cannot have the effect that their client expects. Releases have accepted them, so
 * they are not refused. Each kind is logged once.
 */
export class UnservedRequests {
  readonly #routing: MqttRouting;

  constructor(routing: MqttRouting) {
    this.#routing = routing;
  }

  subscribed(clientId: string, filter: string): void {
    const kind = this.#kindOf(filter);
    if (kind !== undefined) this.#warn(kind, clientId, `the subscription ${shown(filter)} waits in vain`);
  }

  commanded(clientId: string, name: string): void {
    this.#warn("control", clientId, `no broker answers the message to ${shown(name)}`);
  }

  #kindOf(filter: string): Kind | undefined {
    const { sysIntervalMs } = this.#routing.mqttBroker.config;
    const plain = withoutShare(filter);
    if (UNWANTED_CHARACTER.test(plain)) return "unreadableFilter";
    if (!plain.startsWith("$SYS/")) return undefined;
    if (!matchesSys(plain)) return overlap(plain, `${BRIDGE_STATES}#`) ? undefined : "unknownStatistic";
    if (isShared(filter)) return "sharedStatistic";
    return sysIntervalMs === 0 ? "noStatistics" : undefined;
  }

  #warn(kind: Kind, clientId: string, why: string): void {
    const { logger } = this.#routing.mqttBroker;
    warnOnce(logger, kind, { clientId, why, remedy: REMEDIES[kind] }, "an MQTT request is accepted but not served");
  }
}
