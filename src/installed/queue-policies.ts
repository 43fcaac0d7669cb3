import type { QueuePolicies } from "../core/broker/queues/queue-policy.js";
import { amqpQueuePolicy } from "../protocols/amqp/state/amqp-queue-policy.js";

export const installedQueuePolicies: QueuePolicies = {
  served: amqpQueuePolicy,
};
