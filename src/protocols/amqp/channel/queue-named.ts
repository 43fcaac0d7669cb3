import type { AmqpName } from "../../../base/amqp/topology.js";
import { AmqpException } from "../reply-codes.js";
import type { ChannelPort } from "./channel-port.js";

/** Like RabbitMQ, removes line breaks from the name. */
export const named = ({ vhost }: ChannelPort, name: string): AmqpName => ({ vhost, name: name.replace(/[\r\n]/g, "") });

/** An empty name means the queue that the channel declared last. @throws AmqpException */
export function queueNamed(port: ChannelPort, name: string): AmqpName {
  if (name !== "") return named(port, name);
  if (port.lastQueue === undefined) throw new AmqpException("NOT_FOUND", "no previously declared queue");
  return named(port, port.lastQueue);
}
