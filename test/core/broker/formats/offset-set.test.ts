import assert from "node:assert/strict";
import { test } from "node:test";
import { ByteReader, ByteWriter } from "../../../../src/core/broker/formats/bytes.ts";
import { OffsetSet } from "../../../../src/core/broker/formats/offset-set.ts";
import * as fc from "../../../support/fast-check.ts";

/** Offsets around the border between two blocks, beyond 32 bits. */
const FIRST = 2 ** 40 - 40;
const SPAN = 80;
const offset = fc.integer({ min: FIRST, max: FIRST + SPAN });
const change = fc.record({ isAdded: fc.boolean(), from: offset, length: fc.oneof(fc.constant(1), fc.nat(50)) });

test("an offset set answers like a plain set, also after it is written and read", async () => {
  await fc.assert(
    fc.property(fc.array(change, { maxLength: 60, size: "max" }), offset, (changes, at) => {
      const changed = new OffsetSet();
      const model = new Set<number>();
      for (const { isAdded, from, length } of changes) {
        changed[isAdded ? "add" : "delete"](from, from + length);
        for (let each = from; each < from + length; each++) model[isAdded ? "add" : "delete"](each);
      }
      const writer = new ByteWriter();
      changed.write(writer);
      const members = [...model].sort((a, b) => a - b);
      let gap = at;
      while (model.has(gap)) gap += 1;
      for (const set of [changed, new OffsetSet().read(new ByteReader(writer.written))]) {
        assert.deepEqual([set.size, set.list(0, 1_000)], [model.size, members]);
        assert.deepEqual(
          [set.has(at), set.next(at), set.nextGap(at)],
          [model.has(at), members.find((each) => each >= at) ?? Number.POSITIVE_INFINITY, gap],
        );
        assert.equal(set.count(at, at + 30), members.filter((each) => each >= at && each < at + 30).length);
      }
    }),
    { seed: 1, numRuns: 1_000 },
  );
});

test("a million consecutive offsets take a few hundred bytes, and scattered ones two each", () => {
  const bytesOf = (set: OffsetSet): number => {
    const writer = new ByteWriter();
    set.write(writer);
    return writer.length;
  };
  const [consecutive, scattered] = [new OffsetSet(), new OffsetSet()];
  consecutive.add(5, 1_000_005);
  for (let each = 0; each < 1_000_000; each += 10) scattered.add(each);
  assert.ok(bytesOf(consecutive) < 300, `${bytesOf(consecutive)} bytes`);
  assert.ok(bytesOf(scattered) < 201_000, `${bytesOf(scattered)} bytes`);
});
