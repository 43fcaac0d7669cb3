import assert from "node:assert/strict";
import { test } from "node:test";
import { Ledger, type ReadLine } from "../../scripts/demo/ledger.ts";
import { pauseAfter } from "../../scripts/demo/pauses.ts";

const line = (number: number, key: string): ReadLine & { number: number } => ({
  partition: 0,
  offset: number,
  number,
  key,
  bytes: Buffer.from(`line ${number}`),
});

/** Five lines with two keys, all acknowledged at their offsets. */
const whole = [line(0, "a"), line(1, "b"), line(2, "a"), line(3, "b"), line(4, "a")];
function ledger(): Ledger {
  const made = new Ledger();
  for (const sent of whole) {
    made.recordSent(sent);
    made.recordAcknowledged(sent.number, sent);
  }
  return made;
}
const differences = (read: readonly ReadLine[]): readonly string[] => ledger().compare(read).differences;
const moved = (read: readonly ReadLine[]): ReadLine[] => read.map((record, offset) => ({ ...record, offset }));

test("lines that were read as acknowledged have no differences", () => {
  assert.deepEqual(ledger().compare(whole), { sent: 5, acknowledged: 5, duplicates: 0, differences: [] });
});
test("a repeated line counts as a duplicate, not as a difference", () => {
  assert.deepEqual(ledger().compare([...whole, { ...line(3, "b"), offset: 5 }]), {
    sent: 5,
    acknowledged: 5,
    duplicates: 1,
    differences: [],
  });
});
test("a lost line is a difference", () =>
  assert.match(
    differences(whole.slice(0, 4)).join(),
    /line 4 was acknowledged at partition 0 offset 4, which contains nothing/,
  ));
test("another line at the acknowledged offset is a difference", () => {
  assert.match(
    differences(moved([line(0, "a"), line(2, "a"), line(1, "b"), line(3, "b"), line(4, "a")])).join(),
    /line 1 was acknowledged at .* offset 1, which contains line 2/,
  );
});
test("lines out of order are a difference only if they have the same key", () => {
  const other = new Ledger();
  for (const sent of whole) other.recordSent(sent);
  assert.deepEqual(other.compare(moved([line(1, "b"), line(0, "a"), line(3, "b"), line(2, "a")])).differences, []);
  assert.match(other.compare(moved([line(2, "a"), line(0, "a")])).differences.join(), /line 0 of a comes after line 2/);
});
test("other bytes, another key, an unknown record and a gap are differences", () => {
  assert.match(
    differences([{ ...line(0, "a"), bytes: Buffer.from("x") }, ...whole.slice(1)]).join(),
    /differs from the bytes that were sent/,
  );
  assert.match(differences([{ ...line(0, "z") }, ...whole.slice(1)]).join(), /the key z instead of a/);
  assert.match(differences([...whole, line(5, "a")]).join(), /never sent/);
  assert.match(differences(whole.slice(1)).join(), /read offset 1 instead of 0/);
});
test("of many differences, the first ones and the number of others are reported", () => {
  const none = new Ledger();
  assert.equal(
    none.compare(Array.from({ length: 100 }, (_, number) => line(number, "a"))).differences.at(-1),
    "and 80 more",
  );
});

test("the pause after a kill is the longest one of a partition that the killed broker led", () => {
  const acknowledgements = [
    { atMs: 90, partition: 0 },
    { atMs: 95, partition: 1 },
    { atMs: 110, partition: 1 },
    { atMs: 400, partition: 0 },
    { atMs: 450, partition: 0 },
  ];
  const pause = (killedMs: number, untilMs: number, partition: number): number | undefined =>
    pauseAfter({ killedMs, untilMs, partitions: new Set([partition]) }, acknowledgements);
  assert.equal(pause(100, 1_000, 0), 310);
  assert.equal(pause(100, 1_000, 1), 15);
  assert.equal(pause(500, 1_000, 0), undefined);
  assert.equal(pause(100, 420, 0), 310);
  assert.equal(pause(405, 420, 0), undefined);
});
