import type { ClusterView } from "../../../../core/cluster/view.js";
import { MqttHeader } from "../../../mqtt/model/message-record.js";
import { fieldOf } from "../../model/field-table.js";
import type { AmqpMessage } from "../../model/message.js";
import { queuesOfDeaths } from "./dead-letter-of.js";

/**
 * Whether a message is the dead letter of a record in a topic of MQTT. Such a letter must get no MQTT name: a new name would escape the rules for the
 * original one, and the original one would repeat the message to its subscribers.
 */
export function hasLeftMqtt({ amqp, mqtt }: Pick<ClusterView, "amqp" | "mqtt">, vhost: string, message: AmqpMessage): boolean {
  if (message.isDeadLetter !== true) return false;
  // The header outlasts the deletion of the first queue.
  if (fieldOf(message.properties.headers, MqttHeader.qos) !== undefined) return true;
  return queuesOfDeaths(message).some((name) => {
    const topic = amqp.queue({ vhost, name })?.topic;
    return mqtt.topics.some((source) => source.topic === topic);
  });
}
