import type { Feature } from "../../../simulation/run/mix/feature.ts";
import { guest } from "../../../simulation/run/mix/guest.ts";
import { amqpSimulation } from "./amqp-simulation.ts";
import { consumedQueue, polledQueue, publisher, stream } from "./shared-topic.ts";

const listeners = ["amqp"];

/** What AMQP adds to a mixed run. */
export const amqpFeatures: readonly Feature[] = [
  {
    name: "amqp publisher",
    writes: true,
    listeners,
    paths: ["amqp: confirms"],
    cast: publisher,
  },
  {
    name: "amqp consumer",
    listeners,
    paths: ["amqp: messages of a consumer", "amqp: lost deliveries", "amqp: long failures before a fence"],
    cast: consumedQueue,
  },
  { name: "amqp getter", listeners, paths: ["amqp: messages of a getter"], cast: polledQueue },
  { name: "amqp stream", listeners, paths: ["amqp: messages of a stream"], cast: stream },
  guest("amqp workload", amqpSimulation.withClients, {
    paths: ["confirms", "temporary queues", "direct replies", "failovers under an open channel"],
  }),
];
