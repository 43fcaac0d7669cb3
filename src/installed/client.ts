import type { Calls } from "../client/connection/calls.ts";
import type { ClientOptions } from "../client/options/connect-options.ts";
import { AmqpAdmin } from "../protocols/amqp/client/amqp.ts";
import { MqttAdmin } from "../protocols/mqtt/client/mqtt.ts";
import { HalfMessages as RocketmqHalfMessages } from "../protocols/rocketmq/client/half-messages.ts";

/** The methods that the protocols add to `Quire`. */
export interface ProtocolMethods {
  /** Returns the object that administers the virtual hosts, policies, exchanges, queues and bindings of AMQP. */
  amqp(): AmqpAdmin;
  /** Returns the object that administers MQTT. */
  mqtt(): MqttAdmin;
  /** Returns the object that lists, commits and discards the half messages of RocketMQ producers. */
  halfMessages(): RocketmqHalfMessages;
}

/** The class whose instance each method returns. @internal */
export const protocolClasses: {
  readonly [Name in keyof ProtocolMethods]: ClassOf<ReturnType<ProtocolMethods[Name]>>;
} = {
  amqp: AmqpAdmin,
  mqtt: MqttAdmin,
  halfMessages: RocketmqHalfMessages,
};

/** @internal */
export type ClassOf<Instance> = new (calls: Calls, options: ClientOptions) => Instance;
