/** The keys of policies, and the queues and exchanges to which a policy can apply. */
import { amqpLimits } from "./amqp-limits.ts";
import { describeObject, preconditionFailed } from "./amqp-refusals.ts";
import { checkName, QUEUE_ARGUMENTS } from "./queue-arguments.ts";
import { tableOfJson } from "./table-json.ts";
import type { PolicySpec, QueueRules, QueueType, RevisedPolicy } from "./topology.ts";

export type PolicyTarget = "exchange" | QueueRules["type"];

export const ALTERNATE_EXCHANGE = "alternate-exchange";

/** The keys that have an effect. Other keys are stored and ignored. */
export const POLICY_KEYS: readonly string[] = [
  ALTERNATE_EXCHANGE,
  "consumer-timeout",
  "dead-letter-exchange",
  "dead-letter-routing-key",
  "delivery-limit",
  "expires",
  "max-age",
  "max-length",
  "max-length-bytes",
  "message-ttl",
  "overflow",
  "stream-max-segment-size-bytes",
];

const TARGETS: Readonly<Record<PolicySpec["applyTo"], readonly PolicyTarget[]>> = {
  all: ["exchange", "classic", "quorum", "stream"],
  exchanges: ["exchange"],
  queues: ["classic", "quorum", "stream"],
  classic_queues: ["classic"],
  quorum_queues: ["quorum"],
  streams: ["stream"],
};

const CLASSIC_KEYS = [
  "ha-mode",
  "ha-params",
  "ha-promote-on-failure",
  "ha-promote-on-shutdown",
  "ha-sync-mode",
  "queue-master-locator",
  "queue-mode",
];
const QUORUM_KEYS = ["max-in-memory-bytes", "max-in-memory-length", "target-group-size"];

/**
 * Keys that are ignored still decide which policy applies. This agrees with `unsupported_policies` of the queue types
 * in RabbitMQ 4.2.
 */
function typesSupporting(key: string): readonly QueueType[] | undefined {
  if (CLASSIC_KEYS.includes(key)) return ["classic"];
  if (QUORUM_KEYS.includes(key)) return ["quorum"];
  return QUEUE_ARGUMENTS.get(`x-${key}`)?.types;
}

/**
 * As in RabbitMQ, a policy skips a queue whose type does not support one of its keys, and the policy with the next
 * priority applies.
 */
export function targetsOf({ applyTo, definition, followsRabbitMq }: RevisedPolicy): PolicyTarget[] {
  const types = Object.keys(definition).map((key) =>
    followsRabbitMq ? typesSupporting(key) : QUEUE_ARGUMENTS.get(`x-${key}`)?.types,
  );
  return TARGETS[applyTo].filter(
    (target) => target === "exchange" || types.every((supporting) => supporting?.includes(target) ?? true),
  );
}

/** Checks everything except the pattern. @throws QuireError PRECONDITION_FAILED, INVALID_FIELD */
export function checkPolicyDefinition(policy: PolicySpec): void {
  const { applyTo, priority, definition } = policy;
  const invalid = (problem: string) =>
    preconditionFailed(`invalid ${describeObject("policy", policy)}: ${problem}`, policy);
  if (!Object.hasOwn(TARGETS, applyTo)) throw invalid(`apply-to must be one of ${Object.keys(TARGETS).join(", ")}`);
  if (!Number.isSafeInteger(priority)) throw invalid(`the priority is ${priority}; use a whole number`);
  const table = tableOfJson(definition);
  const bytes = Buffer.byteLength(JSON.stringify(definition));
  if (bytes > amqpLimits.argumentsBytes)
    throw invalid(`the definition has ${bytes} bytes; the limit is ${amqpLimits.argumentsBytes}`);
  for (const [key, field] of table) {
    const problem = POLICY_KEYS.includes(key)
      ? (QUEUE_ARGUMENTS.get(`x-${key}`)?.check ?? checkName)(field)
      : undefined;
    if (problem !== undefined) throw invalid(`${key}: ${problem}`);
  }
}
