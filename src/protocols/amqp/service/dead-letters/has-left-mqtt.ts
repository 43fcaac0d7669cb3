import type { Routing } from "../../../../server/routing/routing.ts";
import { fieldOf } from "../../model/field-table.ts";
import type { AmqpMessage } from "../../model/message.ts";
import { amqpOf } from "../../state/local-amqp.ts";
import { queuesOfDeaths } from "./dead-letter-of.ts";

/** The stored header with the QoS of an MQTT message. */
const QOS_HEADER = "mqtt-qos";

/**
 * Whether a message has crossed, or is the dead letter of a record in a topic of MQTT. It must get no MQTT name: a new
 * name would escape the rules for the original one, and the original one would repeat the message to its subscribers.
 */
export function hasLeftMqtt(
  { view, dataPlane }: Pick<Routing, "view" | "dataPlane">,
  vhost: string,
  message: AmqpMessage,
): boolean {
  if (message.hasCrossed === true) return true;
  if (message.isDeadLetter !== true) return false;
  // The header outlasts the deletion of the first queue.
  if (fieldOf(message.properties.headers, QOS_HEADER) !== undefined) return true;
  return queuesOfDeaths(message).some((name) => {
    const topic = amqpOf(view).queue({ vhost, name })?.topic;
    return topic !== undefined && dataPlane.parts.subscribers?.reads(topic) === true;
  });
}
