import type { MqttService } from "../../../wire/generated/services.ts";
import { service } from "../../../wire/method.ts";

/** The gRPC service that administers MQTT. */
export const mqttService = service<MqttService>("quire.v1.MqttService");
