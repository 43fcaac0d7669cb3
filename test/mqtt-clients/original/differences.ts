import type { DifferenceList } from "../../support/finder/difference.ts";
import { MOSQUITTO_ROWS } from "./mosquitto-rows.ts";
import { RABBITMQ_ROWS } from "./rabbitmq-rows.ts";

export const DIFFERENCES: DifferenceList = {
  title: "MQTT",
  introduction:
    "The original is Mosquitto 2.0.20, with default settings and with limits that match Quire's. The rows that begin " +
    "with `amq.topic` compare [`mqtt.exchange`](docs/reference/mqtt.md#crossing-to-amqp) with the MQTT plugin of " +
    "RabbitMQ 4.2.5. Statements about MQTT 3.1.1 also apply to MQTT 3.1.",
  rows: [...MOSQUITTO_ROWS, ...RABBITMQ_ROWS],
};
