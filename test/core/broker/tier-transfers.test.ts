import assert from "node:assert/strict";
import { test } from "node:test";
import { Transfers } from "../../../src/core/broker/tiers/upload/transfers.ts";
import { immediateLane } from "../../support/immediate-lane.ts";

test("transfers share memory one after another, but not at the same time, after a failure or after a pause", async () => {
  let nowMs = 0;
  const transfers = new Transfers({ monotonicMs: () => nowMs }, immediateLane);
  const take = (bytes = 8) => transfers.run(async (memory) => memory(bytes));
  const first = await take();
  assert.equal(await take(4), first);
  await assert.rejects(transfers.run((memory) => Promise.reject(memory(8))));
  const second = await take();
  assert.notEqual(second, first);
  nowMs = 60_000;
  transfers.releaseIdle();
  assert.notEqual(await take(), second);
  await transfers.run(async (memory) => assert.notEqual(memory(8), await take()));
  assert.equal((await take(9)).length, 9);
});
