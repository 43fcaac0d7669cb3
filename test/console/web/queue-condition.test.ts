import assert from "node:assert/strict";
import { test } from "node:test";
import { displayName } from "../../../src/base/topics/display-name.ts";
import type { TopicParty } from "../../../src/client/index.ts";
import { queueCondition } from "../../../src/console/web/model/queues.ts";
import { lagText } from "../../../src/console/web/model/traffic.ts";

const backlog = {
  ...{ unreportedPartitions: 0, paused: false, waiting: 5, running: 0, oldestWaitingMs: 3_600_000 },
  ...{ heldKeys: 0, fullPartitions: 0, workers: 0 },
};
const display = displayName({ kind: "AMQP queue", name: "delays", vhost: "/", protocol: "amqp" });
const warning = (text: string) => ({ severity: "warning", text });

test("a backlog without workers is a warning only where the cluster reports a problem", () => {
  assert.deepEqual(queueCondition(backlog), warning("no worker"));
  assert.equal(queueCondition({ ...backlog, display }), "no worker");
  assert.deepEqual(queueCondition({ ...backlog, display: { ...display, ownerTopic: "orders" } }), warning("no worker"));
  assert.deepEqual(queueCondition({ ...backlog, display, donePerSecond: 2 }), warning("behind"), "its clients poll");
});

test("the picture of a topic does not warn of an AMQP queue without consumers", () => {
  const warns = (protocol: string, members: number): boolean =>
    lagText({ kind: "queue", protocol, members, lagRecords: 5, lagMs: 3_600_000 } as TopicParty).isWarning;
  assert.deepEqual([warns("amqp", 0), warns("amqp", 1), warns("grpc", 0)], [false, true, true]);
});
