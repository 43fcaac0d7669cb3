import assert from "node:assert/strict";
import { test } from "node:test";
import { listenerAdvice } from "../../../src/cli/status/listener-status.ts";

const adviceFor = (...addresses: (string | undefined)[]) =>
  listenerAdvice(
    addresses.map((kafka, at) => ({ nodeId: at + 1, ...(kafka !== undefined && { listeners: { kafka } }) })),
  );

test("there is no advice if no broker serves Kafka's clients, or each at its own address", () => {
  assert.deepEqual(adviceFor(undefined, undefined), []);
  assert.deepEqual(adviceFor("a:9092", "b:9092"), []);
});

test("brokers without an address for Kafka's clients, and those that share one, are named", () => {
  assert.match(adviceFor("a:9092", undefined, undefined).join(), /lead: 2, 3\. Set kafka\.listen/);
  assert.match(adviceFor("a:9092", "b:9092", "a:9092").join(), /brokers 1, 3, which all advertise a:9092/);
});

test("a broker that may still be starting is not said to lack the setting", () => {
  const brokers = [
    { nodeId: 1, alive: true, incompleteReplicas: 0, listeners: { kafka: "a:9092" } },
    { nodeId: 2, alive: false },
    { nodeId: 3, alive: true, incompleteReplicas: 1 },
  ];
  assert.deepEqual(listenerAdvice(brokers), []);
  const started = { nodeId: 4, alive: true, incompleteReplicas: 0 };
  assert.match(listenerAdvice([...brokers, started]).join(), /lead: 4\. Set/);
});
