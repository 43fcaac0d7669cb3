import type { MqttService } from "../../../wire/generated/services.js";
import { service } from "../../../wire/method.js";

/** The gRPC service that administers MQTT. */
export const mqttService = service<MqttService>("quire.v1.MqttService");
