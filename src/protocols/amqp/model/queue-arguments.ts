/**
 * The arguments of queues that RabbitMQ knows, with its checks. A policy names the same settings without `x-`. Other
 * arguments are stored and ignored.
 */
import { amqpLimits } from "./amqp-limits.ts";
import { typeNameOf } from "./equivalence.ts";
import { type FieldTable, type FieldValue, fieldOf, integerOf } from "./field-table.ts";
import { intervalMsOf } from "./interval.ts";
import { textOf } from "./short-text.ts";
import type { QueueRules } from "./topology.ts";

/** Returns RabbitMQ's term for the problem, or undefined for a valid value. */
type Check = (field: FieldValue) => string | undefined;

interface QueueArgument {
  readonly check: Check;
  /** The types of queues that accept it. */
  readonly types: readonly QueueRules["type"][];
  /** Whether declarations may differ in it: RabbitMQ does not compare it, or it has no effect in Quire. */
  readonly mayDiffer?: true;
}

/** Ten years, as in RabbitMQ. */
const EXPIRY_MS_MAX = 315_360_000_000;

const unacceptable = (field: FieldValue): string => `{unacceptable_type,${typeNameOf(field)}}`;

const integer =
  (min: number, max = Number.POSITIVE_INFINITY, excess = "value_too_large"): Check =>
  (field) => {
    const value = integerOf(field);
    if (value === undefined) return `"expected integer, got ${typeNameOf(field)}"`;
    if (value < min) return `{${value < 0 ? "value_negative" : "value_zero"},${value}}`;
    return value > max ? `{${excess},${value}}` : undefined;
  };

const text =
  (isValid: (text: string) => boolean, problem: string): Check =>
  (field) => {
    if (field.type !== "S") return unacceptable(field);
    return field.value.length <= amqpLimits.nameBytes && isValid(textOf(field.value)) ? undefined : problem;
  };

const oneOf = (words: readonly string[], problem: string): Check => text((word) => words.includes(word), problem);
export const checkName = text(() => true, `longer than ${amqpLimits.nameBytes} bytes`);

const QUEUES = ["classic", "quorum"] as const;
const ALL = [...QUEUES, "stream"] as const;

export const QUEUE_ARGUMENTS: ReadonlyMap<string, QueueArgument> = new Map<string, QueueArgument>([
  ["x-expires", { check: integer(1, EXPIRY_MS_MAX), types: QUEUES }],
  ["x-message-ttl", { check: integer(0, EXPIRY_MS_MAX), types: QUEUES }],
  ["x-dead-letter-exchange", { check: checkName, types: QUEUES }],
  ["x-dead-letter-routing-key", { check: checkName, types: QUEUES }],
  ["x-max-length", { check: integer(0), types: QUEUES }],
  ["x-max-length-bytes", { check: integer(0), types: ALL }],
  ["x-max-priority", { check: integer(0, 255, "max_value_exceeded"), types: ["classic"] }],
  [
    "x-overflow",
    { check: oneOf(["drop-head", "reject-publish", "reject-publish-dlx"], "invalid_overflow"), types: QUEUES },
  ],
  [
    "x-single-active-consumer",
    { check: (field) => (field.type === "t" ? undefined : unacceptable(field)), types: QUEUES },
  ],
  ["x-consumer-timeout", { check: integer(0), types: ALL, mayDiffer: true }],
  ["x-delivery-limit", { check: integer(Number.NEGATIVE_INFINITY), types: ["quorum"] }],
  ["x-max-age", { check: text((age) => intervalMsOf(age) !== undefined, "invalid_max_age"), types: ["stream"] }],
  ["x-stream-max-segment-size-bytes", { check: integer(0), types: ["stream"] }],
  ["x-quire-topic", { check: checkName, types: ALL }],
  [
    "x-dead-letter-strategy",
    { check: oneOf(["at-most-once", "at-least-once"], "invalid_dlx_strategy"), types: ["quorum"], mayDiffer: true },
  ],
  ["x-quorum-initial-group-size", { check: integer(1), types: ["quorum"], mayDiffer: true }],
  ["x-initial-cluster-size", { check: integer(1), types: ["stream"], mayDiffer: true }],
]);

export const consumerPriorityOf = (consumerArguments: FieldTable): number =>
  integerOf(fieldOf(consumerArguments, "x-priority")) ?? 0;

/** Whether the declaring client's broker should lead the queue. The second name is RabbitMQ's older one. */
export function isClientLocal(queueArguments: FieldTable): boolean {
  const field = fieldOf(queueArguments, "x-queue-leader-locator") ?? fieldOf(queueArguments, "x-queue-master-locator");
  return field?.type === "S" && textOf(field.value) === "client-local";
}
