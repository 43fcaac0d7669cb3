import assert from "node:assert/strict";
import { test } from "node:test";
import { checkPolicyDefinition } from "../../../../src/protocols/amqp/model/policy-definition.ts";
import { checkQueueSpec, checkSameQueue, queueRulesOf } from "../../../../src/protocols/amqp/model/queue-rules.ts";
import { policySpec, queueSpec } from "../support/specs.ts";

const QUORUM = { "x-queue-type": "quorum" };
const rulesOf = (json: object, definition = {}) => queueRulesOf(queueSpec("q", json).arguments, { definition });

test("invalid declarations are refused with RabbitMQ's texts", () => {
  for (const [spec, message] of [
    [queueSpec("q", { "x-expires": 0 }), /^invalid arg 'x-expires' for queue 'q' in vhost '\/': \{value_zero,0\}$/],
    [queueSpec("q", { "x-message-ttl": -1 }), /value_negative/],
    [queueSpec("q", { "x-message-ttl": "5" }), /expected integer, got longstr/],
    [queueSpec("q", { "x-max-priority": 256 }), /max_value_exceeded/],
    [queueSpec("q", { "x-overflow": "spill" }), /invalid_overflow/],
    [queueSpec("q", { "x-dead-letter-exchange": 1 }), /unacceptable_type,long/],
    [queueSpec("q", { "x-dead-letter-routing-key": "k" }), /routing_key_but_no_dlx_defined/],
    [queueSpec("q", { "x-queue-type": "heap" }), /unsupported queue type 'heap'/],
    [queueSpec("q", { "x-queue-type": "stream", "x-message-ttl": 1 }), /of queue type rabbit_stream_queue/],
    [queueSpec("q", { "x-queue-type": "stream", "x-max-age": "7 days" }), /invalid_max_age/],
    [queueSpec("q", QUORUM, { durable: false }), /invalid property 'non-durable'/],
    [queueSpec("q", QUORUM, { autoDelete: true }), /invalid property 'auto-delete'/],
    [queueSpec("q", { "x-quire-topic": "t" }, { exclusive: true }), /x-quire-topic/],
    [queueSpec("q", { note: "x".repeat(20_000) }), /the limit is 16384/],
  ] as const) {
    assert.throws(() => checkQueueSpec(spec), { reason: "PRECONDITION_FAILED", message });
  }
  checkQueueSpec(queueSpec("q", { "x-delivery-limit": 3, "x-max-priority": 5, unknown: [1] }));
  assert.throws(
    () => checkPolicyDefinition(policySpec("p", "", { "message-ttl": "soon" })),
    /message-ttl: "expected integer/,
  );
});

test("declarations may differ in the width of integers and between classic and quorum, but not in values", () => {
  const current = queueSpec("q", { "x-message-ttl": 5, ...QUORUM });
  checkSameQueue(current, queueSpec("q", {}, { arguments: [["x-message-ttl", { type: "b", value: 5 }]] }));
  assert.throws(
    () => checkSameQueue(current, queueSpec("q", { "x-message-ttl": 6 })),
    /inequivalent arg 'x-message-ttl' .*: received '6' but current is '5'/,
  );
  assert.throws(
    () => checkSameQueue(current, queueSpec("q")),
    /received none but current is the value '5' of type 'long'/,
  );
  assert.throws(() => checkSameQueue(current, { ...current, durable: false }), /inequivalent arg 'durable'/);
  assert.throws(() => checkSameQueue(current, { ...current, exclusive: true }), { reason: "QUEUE_LOCKED" });
  assert.throws(() => checkSameQueue(queueSpec("q"), queueSpec("q", { "x-queue-type": "stream" })), /'x-queue-type'/);
});

test("declarations may differ in the consumer timeout, and in the arguments of another type of queue", () => {
  checkSameQueue(queueSpec("q", { "x-consumer-timeout": 5 }), queueSpec("q", { "x-max-age": "1h" }));
  checkSameQueue(queueSpec("q", QUORUM), queueSpec("q", { ...QUORUM, "x-max-priority": 5 }));
  assert.throws(() => checkSameQueue(queueSpec("q"), queueSpec("q", { "x-max-priority": 5 })), /'x-max-priority'/);
});

test("the lower of two limits applies, and otherwise the argument", () => {
  const json = { "x-message-ttl": 0, "x-max-length": 9, "x-dead-letter-exchange": "own" };
  assert.deepEqual(
    rulesOf(json, { "message-ttl": 5, "max-length": 3, "dead-letter-exchange": "other", overflow: "reject-publish" }),
    {
      ...{ type: "classic", priorityMax: 0, singleActiveConsumer: false },
      ...{ messageTtlMs: 0, lengthMax: 3, deadLetterExchange: "own", overflow: "reject-publish" },
    },
  );
  const none = { ...QUORUM, "x-delivery-limit": -1 };
  const limits = [rulesOf({}), rulesOf(QUORUM), rulesOf(none), rulesOf(none, { "delivery-limit": 4 })].map(
    ({ deliveryLimit }) => deliveryLimit,
  );
  assert.deepEqual(limits, [undefined, 20, undefined, 4]);
});
