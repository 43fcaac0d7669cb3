import assert from "node:assert/strict";
import { test } from "node:test";
import { packRows, packShortRows, readRows } from "../../../../../src/core/broker/queues/tenants/permit-messages.ts";

test("short claims are read like doubles, and take less than a third of their room", () => {
  const claims = [2 ** 52 - 1, 1_000_000, 0, 1_024, 9, -1, 2 ** 32, 0, 1, 0, 0, 1];
  for (const rows of [packRows(claims), packShortRows(claims)]) {
    const read: number[] = [];
    readRows(rows, (next) => read.push(next()));
    assert.deepEqual(read, claims);
  }
  assert.ok(packShortRows(claims).length < packRows(claims).length / 3);
});
