import assert from "node:assert/strict";
import { test } from "node:test";
import { ownCall } from "../../../../../src/base/call-context.ts";
import { Scheduler } from "../../../../../src/base/scheduler/scheduler.ts";
import type { AmqpRouting } from "../../../../../src/protocols/amqp/service/amqp-routing.ts";
import {
  describeQueues,
  type QueueStatistics,
} from "../../../../../src/protocols/amqp/service/definitions/describe-queues.ts";
import { FakeClock, settle } from "../../../../support/fake-clock.ts";

test("while new statistics take long, queues are listed after a second with their previous numbers", async () => {
  const clock = new FakeClock();
  const queue = { kind: "stored", topic: "jobs", spec: { vhost: "/", name: "jobs" }, rules: { type: "classic" } };
  const routing = {
    clock,
    scheduler: new Scheduler(clock),
    amqp: { topology: { vhosts: () => ["/"], queues: () => [queue] } },
    view: { section: () => ({ vhosts: { get: () => ({ queues: { get: () => ({ group: 7 }) } }) } }) },
    queues: { view: { group: () => ({ name: "amqp" }) } },
  } as unknown as AmqpRouting;
  const group = {
    info: { id: 7 },
    unreportedPartitions: 0,
    waiting: 3,
    delayed: 0,
    running: 0,
    retrying: 0,
    workers: 0,
    donePerSecond: 0,
    failedPerSecond: 0,
  };
  const statistics: QueueStatistics = {
    cluster: () => new Promise(() => {}),
    latest: () => ({ snapshot: { queues: [group], topics: new Map() } }),
  };
  const context = ownCall(() => 30_000);
  const listed = describeQueues(routing, statistics, {}, context);
  await settle();
  clock.advance(1_000);
  assert.equal((await listed)[0]?.ready, 3);
});
