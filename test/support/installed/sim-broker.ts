// A broker loads its listener on demand. That takes real time, during which the simulated time would go on.
import "../../../src/protocols/amqp/listener/amqp-listener.ts";
import "../../../src/protocols/amqp/listener/management/management-listener.ts";
import "../../../src/protocols/kafka/listener/server/listener.ts";
import "../../../src/protocols/mqtt/listener/mqtt-listener.ts";
import "../../../src/protocols/rocketmq/listener/rocketmq-listener.ts";
import "../../../src/protocols/rocketmq/listener/remoting/remoting-listener.ts";
import type { AmqpRouting } from "../../../src/protocols/amqp/service/amqp-routing.ts";
import type { MqttParts } from "../../../src/protocols/mqtt/service/mqtt-parts.ts";
import type { MqttRouting } from "../../../src/protocols/mqtt/service/mqtt-routing.ts";
import type { Routing } from "../../../src/server/routing/routing.ts";

/** The routing of a simulated broker, with the parts of the protocols into which scenarios look. */
// biome-ignore format: one line for each protocol
export type InstalledRouting =
  & AmqpRouting
  & MqttRouting<MqttParts>
  & Routing;
