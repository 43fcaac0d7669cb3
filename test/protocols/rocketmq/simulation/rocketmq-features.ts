import type { Feature } from "../../../simulation/run/mix/feature.js";
import { guest } from "../../../simulation/run/mix/guest.js";
import { rocketmqSimulation } from "./rocketmq-simulation.js";

/** What RocketMQ adds to a mixed run. */
export const rocketmqFeatures: readonly Feature[] = [
  guest("rocketmq workload", rocketmqSimulation.withClients, { paths: ["messages"] }),
];
