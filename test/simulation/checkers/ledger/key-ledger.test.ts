import assert from "node:assert/strict";
import { test } from "node:test";
import { routeKey } from "../../../../src/base/topics/growth.ts";
import { KeyLedger } from "./key-ledger.ts";
import type { Guarantee } from "./reading.ts";
import type { Place, Terms } from "./sent.ts";

const topic = { partitions: 2, growths: [{ from: 1, to: 2, fences: [3] }] };
const key = ["a", "b", "c", "d", "e"].find((each) => routeKey(topic, Buffer.from(each)) === 1) as string;

/** Returns a ledger in which a moved key has records at these places. */
function written(...places: (readonly [partition: number, offset: number])[]) {
  const ledger = new KeyLedger();
  const records = places.map(([partition, offset]) => {
    const place: Place = { partition, offset };
    const sent = ledger.begin(key);
    sent.acknowledge(place);
    return { key, value: sent.value, ...place };
  });
  return { ledger, records, check: () => ledger.checkLogs(topic, records) };
}

test("a key passes from its parent before the fence to its child, once and in order", () => {
  written([0, 2], [1, 0]).check();
  assert.throws(written([0, 3], [1, 0]).check, /no moved key lies behind a fence/);
  assert.throws(written([1, 0], [0, 2]).check, /written in order/);
  const { ledger, records } = written([0, 2]);
  const twice = records.flatMap((record) => [record, { ...record, partition: 1 }]);
  assert.throws(() => ledger.checkLogs(topic, twice), /written once/);
});

const IN_ORDER = { order: "key", delivery: "at least once" } as const;

test("a record does not start before the earlier one of its key has succeeded", () => {
  const { ledger } = written([0, 2], [1, 0]);
  const reading = ledger.reading("group", IN_ORDER);
  reading.start(`${key}#0`);
  ledger.checkReadings();
  reading.start(`${key}#1`);
  reading.finish(`${key}#0`);
  assert.throws(() => ledger.checkReadings(), /delivered in order/);
  assert.deepEqual(ledger.undelivered(), [`group lacks ${key}#1 at 1:0`]);
});

test("a writer that ignores fences has an order only within each partition", () => {
  const ledger = new KeyLedger();
  for (const [offset, partition] of [0, 1, 0].entries())
    ledger.begin(key, "plain", { followsFences: false }).acknowledge({ partition, offset });
  const read = (...numbers: number[]) => {
    const reading = ledger.reading("reader", IN_ORDER);
    for (const number of numbers) reading.take(`${key}#${number}`);
    return () => reading.check();
  };
  read(1, 0, 2)();
  assert.throws(read(1, 2, 0), /delivered in order/);
});

/** Returns a reading, and one record that was sent and acknowledged at 1,000 ms. */
function timed(guarantee: Partial<Guarantee>, terms: Terms = {}) {
  const clock = { ms: 1_000 };
  const ledger = new KeyLedger({ now: () => clock.ms, slackMs: 10 });
  const sent = ledger.begin(key, "plain", terms);
  sent.acknowledge();
  const reading = ledger.reading("reader", { ...IN_ORDER, ...guarantee });
  const takeAt = (ms: number) => {
    clock.ms = ms;
    reading.take(sent.value);
    return () => ledger.checkReadings();
  };
  return { clock, ledger, reading, takeAt };
}

test("delays, expiry and filters hold for the readers that have them", () => {
  timed({}, { delayMs: 500 }).takeAt(1_001)();
  timed({ hasDelays: true }, { delayMs: 500 }).takeAt(1_495)();
  assert.throws(timed({ hasDelays: true }, { delayMs: 500 }).takeAt(1_400), /not early/);
  timed({}, { expiresMs: 500 }).takeAt(9_000)();
  assert.throws(timed({ hasExpiry: true }, { expiresMs: 500 }).takeAt(1_600), /expired record/);
  assert.deepEqual(timed({ hasExpiry: true }, { expiresMs: 500 }).ledger.undelivered(), []);
  assert.throws(timed({ wants: () => false }).takeAt(1_001), /a filter holds/);
});

test("only a reader with at-least-once delivery may get a record twice", () => {
  for (const delivery of ["at least once", "exactly once", "at most once"] as const) {
    const { takeAt } = timed({ delivery });
    takeAt(1_001)();
    if (delivery === "at least once") takeAt(1_002)();
    else assert.throws(takeAt(1_002), /gets a record once/);
  }
});

test("a reader at the end is owed what is sent after it has begun, and gets nothing from before it asked", () => {
  const { clock, ledger, reading, takeAt } = timed({});
  clock.ms = 2_000;
  reading.beginsAtEnd();
  ledger.begin("meanwhile").acknowledge();
  clock.ms = 3_000;
  reading.hasBegun();
  ledger.begin("later").acknowledge();
  assert.deepEqual(ledger.undelivered(), ["reader lacks later#0"]);
  assert.throws(takeAt(3_001), /no older record/);
});
