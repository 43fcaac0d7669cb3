import { ordinaryRetries, type RetryPolicy, type Rules } from "../../../core/broker/queues/dispatch/retry-rules.ts";
import type { QueuePolicy } from "../../../core/broker/queues/queue-policy.ts";
import type { TriedJob } from "../../../core/broker/queues/state/tried-jobs.ts";
import { Consumers } from "./consumers/consumers.ts";
import { RoundRobin } from "./consumers/round-robin.ts";
import { checksBatches } from "./message-limits/length-admission.ts";

const BEYOND_LIMIT = { error: "", deadReason: "delivery_limit" } as const;

/** Whether a message becomes a dead letter if its present delivery ends without an acknowledgement. */
const isLastAttempt = ({ attempts }: TriedJob, { served }: Rules): boolean =>
  attempts >= (served?.deliveryLimit ?? Number.POSITIVE_INFINITY);

/** The delivery limit replaces the limits and the backoff of the group's settings. */
const retries: RetryPolicy = {
  // A lost lease would close the channel, although the queue has only dropped the message a moment too late.
  revokeReason: "cancelled",
  fateOf(result, job, rules) {
    const { outcome, delayMs } = result;
    if (outcome !== "retry" && outcome !== "fail") return ordinaryRetries.fateOf(result, job, rules);
    return {
      ending: "postponed",
      ...(isLastAttempt(job, rules) ? BEYOND_LIMIT : delayMs > 0 && { dueMs: rules.nowMs + delayMs }),
    };
  },
  fateOfLost: (job, rules) => ({ ending: "lost", ...(isLastAttempt(job, rules) && BEYOND_LIMIT) }),
  isLastAttempt,
};

/** Makes a queue group behave like a queue of RabbitMQ. */
export const amqpQueuePolicy: QueuePolicy = {
  waitlists: "fifo",
  hasStrictPriorities: true,
  reclaimsLeases: true,
  retries,
  checksBatches,
  attach: (dispatcher, state, loader) => new Consumers(dispatcher, state, loader),
  distribute: (group) => new RoundRobin(group),
};
