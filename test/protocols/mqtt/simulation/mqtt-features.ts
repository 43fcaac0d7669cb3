import type { Feature } from "../../../simulation/run/mix/feature.ts";
import { guest } from "../../../simulation/run/mix/guest.ts";
import { mqttSimulation } from "./mqtt-simulation.ts";
import { retainedMessages } from "./shared-retained.ts";
import { cleanSessions, persistentSessions, publisher } from "./shared-topic.ts";

const listeners = ["mqtt"];

/** What MQTT adds to a mixed run. */
export const mqttFeatures: readonly Feature[] = [
  {
    name: "mqtt publisher",
    writes: true,
    listeners,
    paths: ["mqtt: acknowledgements", "mqtt: repeated packets of devices"],
    cast: publisher,
  },
  {
    name: "mqtt persistent sessions",
    listeners,
    paths: ["mqtt: messages in a persistent session", "mqtt: shared deliveries", "mqtt: deliveries with DUP"],
    cast: persistentSessions,
  },
  { name: "mqtt clean sessions", listeners, paths: ["mqtt: messages in clean sessions"], cast: cleanSessions },
  { name: "mqtt retained", writes: true, listeners, paths: ["mqtt: retained messages"], cast: retainedMessages },
  guest("mqtt workload", mqttSimulation.withClients, {
    paths: [
      "deliveries with QoS 2",
      "wills",
      "retained deliveries",
      "shared deliveries with QoS 2",
      "resumed sessions",
    ],
  }),
];
