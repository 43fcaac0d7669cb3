import type { QuireError } from "../../../base/errors.ts";
import { mqttOf } from "../state/mappings/mqtt-mappings.ts";
import type { MqttRouting } from "./mqtt-routing.ts";

/** Whether a denied message or will is dropped. Otherwise it costs the connection, unless it can get a reason code. */
export const dropsDenied = ({ view, mqttBroker: { config } }: MqttRouting): boolean =>
  config.deniedPublish === "auto" ? mqttOf(view).dropsDenied === true : config.deniedPublish === "drop";

/** Whether a refusal counts as a denial. Mosquitto also denies the reserved MQTT topics, such as those below `$SYS`. */
export const isDenial = ({ reason }: QuireError, name: string): boolean =>
  reason === "PERMISSION_DENIED" || (reason === "INVALID_NAME" && name.startsWith("$"));
