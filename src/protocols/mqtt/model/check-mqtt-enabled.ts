import { QuireError } from "../../../base/errors.js";
import { MQTT_LEVEL } from "../../../base/feature-level.js";

/** @throws QuireError FEATURE_LEVEL_UNSUPPORTED */
export function checkMqttEnabled(featureLevel: number): void {
  if (featureLevel >= MQTT_LEVEL) return;
  const message =
    `MQTT needs feature level ${MQTT_LEVEL}, and the cluster has level ${featureLevel}; ` +
    "upgrade all brokers, then run: quire cluster upgrade";
  throw new QuireError("FEATURE_LEVEL_UNSUPPORTED", message, { details: { featureLevel: MQTT_LEVEL } });
}
