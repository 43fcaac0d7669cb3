import { createMethodTable } from "../../src/api/method-table.js";
import { amqpMethods } from "../../src/protocols/amqp/service/amqp-methods.js";
import { mqttMethods } from "../../src/protocols/mqtt/service/mqtt-methods.js";
import { halfMessageMethods } from "../../src/protocols/rocketmq/service/half-message-methods.js";

/** The rows of the core and of all installed protocols. */
export const allMethods = createMethodTable([...amqpMethods, ...mqttMethods, ...halfMessageMethods]);
