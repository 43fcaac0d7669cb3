import type { Feature } from "../../../simulation/run/mix/feature.js";
import { guest } from "../../../simulation/run/mix/guest.js";
import { mqttSimulation } from "./mqtt-simulation.js";

/** What MQTT adds to a mixed run. */
export const mqttFeatures: readonly Feature[] = [
  guest("mqtt workload", mqttSimulation.withClients, { paths: ["messages"] }),
];
