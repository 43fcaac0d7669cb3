import assert from "node:assert/strict";
import { test } from "node:test";
import { ContinuousReader, type ReceivedOffset } from "./continuous-reader.ts";

const NO_PATIENCE = 0;

/** Returns a reader of one partition that has received these records. */
async function readerOf(
  ...received: readonly (readonly [offset: number, number: number])[]
): Promise<ContinuousReader> {
  async function* records(): AsyncGenerator<ReceivedOffset> {
    for (const [offset, number] of received) yield { partition: 0, offset, number };
  }
  const reader = new ContinuousReader(records(), 1, async () => undefined);
  await reader.stop();
  return reader;
}

const records = (...numbers: readonly number[]): { offset: number; number: number }[] =>
  numbers.map((number, offset) => ({ offset, number }));

test("a reader that has received all records in order has no error, and may have later ones", async () => {
  const reader = await readerOf([0, 5], [1, 6], [2, 7]);
  assert.deepEqual(await reader.check(0, records(5, 6), NO_PATIENCE), []);
});

test("a record that differs from the received one is reported", async () => {
  const reader = await readerOf([0, 5], [1, 9]);
  assert.deepEqual(await reader.check(0, records(5, 6), NO_PATIENCE), [
    "partition 0: offset 1 has record 6, and the continuous reader received record 9",
  ]);
});

test("a skipped and a repeated offset are reported", async () => {
  const left = await readerOf([0, 5], [2, 7]);
  assert.match((await left.check(0, [], NO_PATIENCE)).join(), /received offset 2 instead of 1/);
  const again = await readerOf([0, 5], [0, 5]);
  assert.match((await again.check(0, records(5), NO_PATIENCE)).join(), /received offset 0 instead of 1/);
});

test("a reader that is behind or has ended is reported", async () => {
  const behind = await readerOf([0, 5]);
  assert.match((await behind.check(0, records(5, 6), NO_PATIENCE)).join(), /received 1 of 2 records/);
  async function* broken(): AsyncGenerator<ReceivedOffset> {
    yield { partition: 0, offset: 0, number: 5 };
    throw new Error("LOG_CORRUPT");
  }
  const ended = new ContinuousReader(broken(), 1, async () => undefined);
  await ended.stop();
  assert.match((await ended.check(0, records(5), NO_PATIENCE)).join(), /has ended: LOG_CORRUPT/);
});
