import type { Feature } from "../../../simulation/run/mix/feature.js";

/** What Kafka adds to a mixed run. */
export const kafkaFeatures: readonly Feature[] = [];
