import assert from "node:assert/strict";
import { test } from "node:test";
import { type ConsumerAction, type ConsumerFault, checkDeliveries } from "./check-deliveries.ts";

const acknowledged = [0, 1, 2].map((offset) => ({ partition: 0, offset, value: `r${offset}` }));
const processed = (consumer: string, atMs: number, offset: number, value = `r${offset}`): ConsumerAction => ({
  ...{ kind: "processed", consumer, atMs },
  ...{ partition: 0, offset, value },
});
const committed = (consumer: string, atMs: number, offset: number): ConsumerAction => ({
  kind: "committed",
  consumer,
  atMs,
  partition: 0,
  offset,
});
const fault = (consumer: string, atMs: number): ConsumerFault => ({ consumer, atMs, kind: "killed" });
const violations = (actions: readonly ConsumerAction[], faults: readonly ConsumerFault[] = []): string =>
  checkDeliveries(acknowledged, actions, faults).violations.join("; ");

test("records that are processed once and in order are no violation, whatever the order of the reports", () => {
  const result = checkDeliveries(acknowledged, [processed("a", 3, 2), processed("a", 1, 0), processed("a", 2, 1)], []);
  assert.deepEqual([result.processed, result.repeated.size, result.violations], [3, 0, []]);
});

test("a record that was acknowledged and never processed is a violation", () => {
  assert.match(
    violations([processed("a", 1, 0), processed("a", 2, 1)]),
    /r2 was acknowledged at 0\/2 and never processed/,
  );
});

test("a record before the previous one, or with another value, is a violation", () => {
  assert.match(
    violations([processed("a", 1, 0), processed("a", 2, 2), processed("a", 3, 1)]),
    /processed 0\/2 before 0\/1/,
  );
  assert.match(
    violations([processed("a", 1, 0), processed("a", 2, 1, "r7"), processed("a", 3, 2)]),
    /processed r7 at 0\/1, where r1 was acknowledged/,
  );
});

test("records that a consumer had not committed before its fault may be repeated, and are counted", () => {
  const actions = [processed("a", 1, 0), processed("a", 4, 1), processed("b", 9, 1), processed("b", 10, 2)];
  const { repeated, oldestRepeatedMs, violations: found } = checkDeliveries(acknowledged, actions, [fault("a", 6)]);
  assert.deepEqual([[...repeated], oldestRepeatedMs, found], [[["killed", 1]], 2, []]);
});

test("a committed record may be repeated only by a consumer that was paused itself", () => {
  const actions = [
    processed("a", 1, 0),
    processed("a", 2, 1),
    committed("a", 3, 2),
    processed("b", 9, 1),
    processed("b", 10, 2),
  ];
  assert.match(violations(actions, [fault("a", 6)]), /b repeated 0\/1, but the commit of 2 was acknowledged before/);
  assert.equal(violations(actions, [fault("b", 6)]), "");
});

test("a consumer that was paused may be ahead of the new owner for a short time", () => {
  const actions = [processed("a", 1, 0), processed("a", 8, 1), processed("b", 9, 1), processed("b", 10, 2)];
  assert.deepEqual(checkDeliveries(acknowledged, actions, [fault("a", 5)]).violations, []);
  assert.match(violations(actions, [fault("a", -20_000)]), /had no fault/, "the time is limited");
});

test("a repetition without a fault is a violation", () => {
  const actions = [processed("a", 1, 0), processed("a", 2, 1), processed("b", 9, 1), processed("b", 10, 2)];
  assert.match(violations(actions), /b repeated 0\/1 at 9 ms, but a, which processed it at 2 ms, had no fault/);
  assert.match(violations(actions, [fault("a", 10), fault("c", 5)]), /had no fault/);
});

test("of many violations, the first ones and the number of others are reported", () => {
  const many = Array.from({ length: 50 }, (_, offset) => ({ partition: 0, offset, value: `r${offset}` }));
  assert.equal(checkDeliveries(many, [], []).violations.at(-1), "and 30 more");
});
