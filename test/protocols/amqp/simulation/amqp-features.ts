import type { Feature } from "../../../simulation/run/mix/feature.js";
import { guest } from "../../../simulation/run/mix/guest.js";
import { amqpSimulation } from "./amqp-simulation.js";

/** What AMQP adds to a mixed run. */
export const amqpFeatures: readonly Feature[] = [
  guest("amqp workload", amqpSimulation.withClients, { paths: ["confirms"] }),
];
