import assert from "node:assert/strict";
import { test } from "node:test";
import { routeKey } from "../../../../src/base/topics/growth.js";
import { Deliveries, KeyLedger, type Place } from "./key-ledger.js";

const topic = { partitions: 2, growths: [{ from: 1, to: 2, fences: [3] }] };
const key = ["a", "b", "c", "d", "e"].find((each) => routeKey(topic, Buffer.from(each)) === 1) as string;

/** Returns a ledger in which a moved key has records at these places. */
function written(...places: (readonly [partition: number, offset: number])[]) {
  const ledger = new KeyLedger();
  const records = places.map(([partition, offset]) => {
    const place: Place = { partition, offset };
    return { ...Object.assign(ledger.begin(key), { outcome: "acknowledged", place }), ...place };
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

test("a record does not start before the earlier one of its key has succeeded", () => {
  const { ledger } = written([0, 2], [1, 0]);
  const deliveries = new Deliveries("group");
  deliveries.start(`${key}#0`);
  ledger.checkDeliveries(deliveries);
  deliveries.start(`${key}#1`);
  deliveries.finish(`${key}#0`);
  assert.throws(() => ledger.checkDeliveries(deliveries), /delivered in order/);
  assert.deepEqual(ledger.missingIn(deliveries.finished), [`${key}#1 at 1:0`]);
});
