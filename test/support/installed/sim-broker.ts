// A broker loads its listener on demand. That takes real time, during which the simulated time would go on.
import "../../../src/protocols/amqp/listener/amqp-listener.js";
import "../../../src/protocols/amqp/listener/management/management-listener.js";
import "../../../src/protocols/kafka/listener/server/listener.js";
import "../../../src/protocols/mqtt/listener/mqtt-listener.js";
import "../../../src/protocols/rocketmq/listener/rocketmq-listener.js";
import "../../../src/protocols/rocketmq/listener/remoting/remoting-listener.js";
import type { AmqpRouting } from "../../../src/protocols/amqp/service/amqp-routing.js";
import type { MqttParts } from "../../../src/protocols/mqtt/service/mqtt-parts.js";
import type { MqttRouting } from "../../../src/protocols/mqtt/service/mqtt-routing.js";
import type { Routing } from "../../../src/server/routing/routing.js";

/** The routing of a simulated broker, with the parts of the protocols into which scenarios look. */
// biome-ignore format: one line for each protocol
export type InstalledRouting =
  & AmqpRouting
  & MqttRouting<MqttParts>
  & Routing;
