import assert from "node:assert/strict";
import { test } from "node:test";
import type { ReadRecord } from "./read-record.ts";
import { bytesOf, type KeySequence, SendLedger } from "./send-ledger.ts";

const SEQUENCES: readonly KeySequence[] = [
  { key: "sent-again", partition: 0, kind: "at-least-once" },
  { key: "sent-once", partition: 0, kind: "at-most-once" },
];

/** Returns a ledger of records that are all acknowledged. The offset of each record is its number. */
function acknowledged(count: number): SendLedger {
  const ledger = new SendLedger(SEQUENCES);
  for (let number = 0; number < count; number++) ledger.acknowledge(ledger.add(), number);
  return ledger;
}

const keyOf = (number: number): string => SEQUENCES[number % 2]?.key ?? "";
const read = (...numbers: readonly number[]): ReadRecord[] =>
  numbers.map((number, offset) => ({ offset, number, key: keyOf(number), bytes: bytesOf(number) }));

const differences = (ledger: SendLedger, records: readonly ReadRecord[]): readonly string[] =>
  ledger.check(0, records, ledger.acknowledgedCount).differences;

test("a partition with all acknowledged records at their offsets has no error", () => {
  assert.deepEqual(acknowledged(4).check(0, read(0, 1, 2, 3), 4), {
    acknowledged: 4,
    lost: 0,
    duplicates: 0,
    differences: [],
  });
});

test("an acknowledged record that is missing at the end is lost", () => {
  const verdict = acknowledged(4).check(0, read(0, 1, 2), 4);
  assert.equal(verdict.lost, 1);
  assert.deepEqual(verdict.differences, ["partition 0: record 3 was acknowledged at offset 3, where there is none"]);
});

test("a record of an idempotent producer must not be repeated", () => {
  const ledger = new SendLedger([{ key: "sent-again", partition: 0, kind: "once" }]);
  ledger.acknowledge(ledger.add(), 0);
  const again = [0, 1].map((offset): ReadRecord => ({ offset, number: 0, key: "sent-again", bytes: bytesOf(0) }));
  assert.match(differences(ledger, again).join(), /although its producer is idempotent/);
});

test("a record that was acknowledged after the read started may be missing", () => {
  assert.deepEqual(acknowledged(4).check(0, read(0, 1, 2), 3).differences, []);
});

test("an acknowledged record at another offset is lost", () => {
  assert.equal(acknowledged(4).check(0, read(0, 2, 1, 3), 4).lost, 2);
});

test("a gap between offsets is reported", () => {
  const [first, ...others] = read(0, 1, 2);
  assert.match(differences(new SendLedger(SEQUENCES), others.slice(0, 0)).join(), /^$/);
  assert.match(
    differences(acknowledged(3), first === undefined ? [] : [first, ...others.slice(1)]).join(),
    /offset 2 was read instead of 1/,
  );
});

test("a record that was never sent, different bytes and a different key are reported", () => {
  const records = read(0, 1, 2);
  const [first, second, third] = records;
  assert.ok(first !== undefined && second !== undefined && third !== undefined);
  const changed = [
    { ...first, number: 8 },
    { ...second, bytes: Buffer.from("other") },
    { ...third, key: "sent-once" },
  ];
  const found = differences(acknowledged(3), changed).join("\n");
  assert.match(found, /offset 0 holds a record that was never sent \(8\)/);
  assert.match(found, /offset 1: record 1 has other bytes/);
  assert.match(found, /offset 2: record 2 has the key sent-once instead of sent-again/);
});

test("a record in the wrong partition is reported", () => {
  const found = acknowledged(1).check(1, read(0), 1).differences.join();
  assert.match(found, /was sent to partition 0/);
});

test("a record may be repeated only if its client may have sent it twice", () => {
  const again = acknowledged(2).check(0, read(0, 1, 0), 2);
  assert.deepEqual([again.duplicates, again.differences], [1, []]);
  const once = acknowledged(2).check(0, read(0, 1, 1), 2);
  assert.equal(once.duplicates, 1);
  assert.match(once.differences.join(), /record 1 is repeated, although it was sent once/);
});

test("a record with an unknown outcome may exist, and a refused one must not", () => {
  const unknown = new SendLedger(SEQUENCES);
  unknown.reject(unknown.add(), true, "WRITE_OUTCOME_UNKNOWN");
  assert.deepEqual([differences(unknown, read(0)), differences(unknown, [])], [[], []]);
  const refused = new SendLedger(SEQUENCES);
  refused.reject(refused.add(), false, "DISK_FULL");
  assert.match(differences(refused, read(0)).join(), /exists, although its send failed: DISK_FULL/);
});

test("the acknowledged records of a key are in the order of sending, except for later copies", () => {
  const ledger = new SendLedger(SEQUENCES);
  for (let number = 0; number < 5; number++) ledger.add();
  ledger.acknowledge(0, 1);
  ledger.acknowledge(2, 0);
  assert.match(differences(ledger, read(2, 0)).join(), /record 0 of sent-again follows record 2/);
  assert.deepEqual(differences(acknowledged(3), read(0, 1, 2, 0)), []);
});
