import { mqttOf } from "../state/mappings/mqtt-mappings.js";
import type { MqttRouting } from "./mqtt-routing.js";

/** Whether a denied message or will is dropped. Otherwise it costs the connection, unless it can get a reason code. */
export const dropsDenied = ({ view, mqttBroker: { config } }: MqttRouting): boolean =>
  config.deniedPublish === "auto" ? mqttOf(view).dropsDenied === true : config.deniedPublish === "drop";
