import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { KIB, MIB } from "../../../src/base/limits.ts";
import { RequestBudget } from "../../../src/server/listener/request-budget.ts";
import { RequestReader } from "../../../src/server/listener/request-reader.ts";
import * as fc from "../../support/fast-check.ts";

function framed(body: Buffer): Buffer {
  const length = Buffer.alloc(4);
  length.writeInt32BE(body.length);
  return Buffer.concat([length, body]);
}

const readerOf = (budget: RequestBudget, resume = (): void => {}): RequestReader =>
  new RequestReader({ budget, checkLength() {}, resume });

test("requests come out whole and in order, wherever their bytes are cut", async () => {
  const lengths = fc.array(fc.constantFrom(0, 1, 5, 300, 40 * KIB), { maxLength: 6 });
  const cuts = fc.array(fc.constantFrom(1, 2, 3, 5, 7, 301, 64 * KIB), { maxLength: 30 });
  await fc.assert(
    fc.property(lengths, cuts, fc.integer({ min: 1, max: 4 }), (lengths, cuts, chunksPerRead) => {
      const sent = lengths.map((length) => randomBytes(length));
      const budget = new RequestBudget(MIB);
      const reader = readerOf(budget);
      const read: Buffer[] = [];
      let rest: Buffer = Buffer.concat(sent.map(framed));
      for (let at = 0; rest.length > 0; at++) {
        const cut = cuts[at] ?? rest.length;
        reader.add(rest.subarray(0, cut));
        rest = rest.subarray(cut);
        if (at % chunksPerRead !== 0 && rest.length > 0) continue;
        for (let request = reader.next(); request !== undefined; request = reader.next()) {
          const following = sent[read.push(request)];
          const isVisible =
            following !== undefined && following.length <= 300 && reader.unreadBytes >= 4 + following.length;
          assert.deepEqual(reader.peekSmall(), isVisible ? following : undefined);
        }
      }
      assert.deepEqual(read, sent);
      assert.equal(reader.unreadBytes, 0);
      for (const { length } of read) budget.release(length);
      assert.equal(budget.bytes, 0);
    }),
    { seed: 1, numRuns: 300 },
  );
});

test("a request inside one chunk is not copied", () => {
  const chunk = framed(Buffer.alloc(40 * KIB));
  const reader = readerOf(new RequestBudget(MIB));
  reader.add(chunk);
  assert.equal(reader.next()?.buffer, chunk.buffer);
});

test("large requests wait for memory in order, small ones pass, and an abandoned request frees its memory", () => {
  const budget = new RequestBudget(MIB);
  const resumed: string[] = [];
  const begin = (name: string, length: number, sentBytes = 10): RequestReader => {
    const reader = readerOf(budget, () => resumed.push(name));
    reader.add(framed(Buffer.alloc(length)).subarray(0, sentBytes));
    reader.next();
    return reader;
  };
  const [huge, large, third, fourth] = [
    begin("huge", 4 * MIB),
    begin("large", 400 * KIB),
    begin("third", 400 * KIB),
    begin("fourth", 40 * KIB),
  ];
  const small = begin("small", 100);
  assert.deepEqual(
    [huge, large, third, fourth, small].map(({ isWaitingForMemory }) => isWaitingForMemory),
    [false, false, true, true, false],
  );
  huge.discard();
  assert.deepEqual(resumed, ["third", "fourth"]);
  for (const reader of [large, third, fourth, small]) reader.discard();
  assert.equal(budget.bytes, 0);
});

test("requests that wait for a quota leave their memory to others, up to a limit of their own", () => {
  const budget = new RequestBudget(MIB);
  const setAside = [1, 2, 3].map(() => budget.take(400 * KIB, assert.fail) && budget.setAside(400 * KIB));
  assert.deepEqual(setAside, [true, true, false]);
  assert.equal(budget.bytes, 400 * KIB);
});

test("small requests cannot starve a large one, however many are in progress", () => {
  const budget = new RequestBudget(MIB);
  for (let count = 0; count < 40; count++) budget.take(32 * KIB, assert.fail);
  assert.deepEqual([budget.isExhausted, budget.take(400 * KIB, assert.fail)], [true, true]);
});
