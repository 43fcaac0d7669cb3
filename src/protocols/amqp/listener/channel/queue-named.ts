import type { AmqpName } from "../../model/topology.ts";
import { AmqpException } from "../reply-codes.ts";
import type { ChannelPort } from "./channel-port.ts";

/** RabbitMQ removes line breaks from names. */
export const stripped = (name: string): string => name.replace(/[\r\n]/g, "");

export const named = ({ vhost }: ChannelPort, name: string): AmqpName => ({ vhost, name: stripped(name) });

/** An empty name means the queue that the channel declared last. @throws AmqpException */
export function queueNamed(port: ChannelPort, name: string): AmqpName {
  if (name !== "") return named(port, name);
  if (port.lastQueue === undefined) throw new AmqpException("NOT_FOUND", "no previously declared queue");
  return named(port, port.lastQueue);
}
