import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { Scheduler } from "../../../../../src/base/scheduler/scheduler.js";
import type { Leadership } from "../../../../../src/protocols/mqtt/service/coordinator/leadership.js";
import { OutboxRelay } from "../../../../../src/protocols/mqtt/service/coordinator/outbox-relay.js";
import { FakeClock } from "../../../../support/fake-clock.js";

test("the wills of a whole fleet find their topics in several turns, and in their order", async () => {
  const clock = new FakeClock();
  const due: (() => void)[] = [];
  clock.soon = (run) => void due.push(run);
  const names = Array.from({ length: 5_000 }, (_, at) => `state/${at}`);
  const sorted: string[] = [];
  const targetOf = (name: string) => {
    sorted.push(name);
    return { id: 1 };
  };
  // Without a producer id, no batch leaves.
  const mqtt = { mappings: { targetOf }, producerIds: { take: () => new Promise(() => {}) } };
  const entries = new Map(names.map((name, serial) => [serial, { serial, name }]));
  new OutboxRelay({
    routing: { clock, scheduler: new Scheduler(clock), view: {}, mqtt },
    tables: { outbox: { batches: new Map(), entries, producer: { producerId: 0, epoch: 0 } } },
    signal: new AbortController().signal,
  } as unknown as Leadership);
  let turns = 0;
  for (; due.length > 0; turns++) {
    for (const run of due.splice(0)) run();
    await setImmediate();
  }
  assert.deepEqual(sorted, names);
  assert.ok(turns >= 5, `${turns} turns`);
});
