import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { Scheduler } from "../../../../../src/base/scheduler/scheduler.ts";
import { mqttLimits } from "../../../../../src/protocols/mqtt/model/mqtt-limits.ts";
import type { Coordination } from "../../../../../src/protocols/mqtt/service/coordinator/coordination.ts";
import { OutboxRelay } from "../../../../../src/protocols/mqtt/service/coordinator/outbox-relay.ts";
import type { Step } from "../../../../../src/protocols/mqtt/state/sessions/steps.ts";
import { FakeClock } from "../../../../support/fake-clock.ts";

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
  } as unknown as Coordination);
  let turns = 0;
  for (; due.length > 0; turns++) {
    for (const run of due.splice(0)) run();
    await setImmediate();
  }
  assert.deepEqual(sorted, names);
  assert.ok(turns >= 5, `${turns} turns`);
});

function setUp() {
  const clock = new FakeClock();
  const written: Step[] = [];
  const mappings = { targetOf: (name: string) => (name === "unmapped" ? undefined : { id: Number(name) }) };
  const view = { partitionOf() {} };
  const relay = new OutboxRelay({
    routing: { clock, view, writer: { limits: {} }, mqtt: { mappings } },
    tables: { outbox: { batches: new Map(), entries: new Map(), producer: { producerId: 1, epoch: 0 } } },
    writer: { write: (step: Step) => written.push(step) },
  } as unknown as Coordination);
  clock.soon = () => {};
  /** Returns the source and the messages of each batch that the entry begins. */
  const ship = (...messages: [name: string, chars?: number][]) => {
    relay.shipWith(
      messages.map(([name, chars = 4]) => ({ kind: "receive", parcel: { name, record: "A".repeat(chars) } }) as Step),
    );
    return written.splice(0).map((step) => step.kind === "ship" && [step.source, step.receives]);
  };
  return { relay, ship };
}

test("a message joins a batch in its own log entry only if it overtakes no earlier one", () => {
  const { relay, ship } = setUp();
  assert.deepEqual(ship(["1"], ["2"], ["1"], ["2", mqttLimits.batchBytes], ["2"], ["unmapped"], ["1"]), [
    [1, [0, 2]],
    [2, [1]],
  ]);
  assert.deepEqual(ship(["1"], ["3"]), [[3, [1]]], "a source has one batch at a time");
  relay.add(7);
  assert.deepEqual(ship(["4"]), [], "an entry has not found its source yet");
});
