import { amqpSimulation } from "../../protocols/amqp/simulation/amqp-simulation.js";
import { mqttSimulation } from "../../protocols/mqtt/simulation/mqtt-simulation.js";
import { rocketmqSimulation } from "../../protocols/rocketmq/simulation/rocketmq-simulation.js";
import type { SimulatedProtocol } from "../../simulation/run/simulated-protocol.js";

/** The protocols whose clients `npm run sim` can run. */
export const simulatedProtocols: readonly SimulatedProtocol[] = [
  // In the order of the command's help.
  amqpSimulation,
  mqttSimulation,
  rocketmqSimulation,
];
