import type { Routing } from "../../../server/routing/routing.js";
import type { MqttBroker } from "./mqtt-broker.js";
import type { MqttParts } from "./mqtt-parts.js";

/** `Routing` with the parts that only MQTT uses. */
export interface MqttRouting extends Routing {
  readonly mqtt: MqttParts;
  readonly mqttBroker: MqttBroker;
}
