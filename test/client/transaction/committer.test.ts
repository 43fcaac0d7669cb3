import assert from "node:assert/strict";
import { test } from "node:test";
import { MIB } from "../../../src/base/limits.ts";
import { Committer, type CommitterParts } from "../../../src/client/transaction/committer.ts";
import { FakeClock, settle } from "../../support/fake-clock.ts";

/** Returns the number of attempts that begin for requests of these sizes while no time passes. No attempt ends. */
async function attemptsFor(sizes: readonly number[]): Promise<number> {
  const clock = new FakeClock();
  let attempts = 0;
  const namedInstance = () => new Promise(() => attempts++);
  const parts = {
    options: { stallMs: 1_000 },
    ports: { clock },
    metadata: { onChange() {} },
    producer: { namedInstance },
    closing: new AbortController().signal,
  };
  const committer = new Committer(parts as unknown as CommitterParts);
  for (const bytes of sizes)
    committer.add({ records: [], bytes, deadlineMs: Number.POSITIVE_INFINITY, signal: undefined, done() {} });
  await settle();
  return attempts;
}

test("small transactions that are ready together share an attempt", async () => {
  assert.equal(await attemptsFor([100, 100, 100]), 1);
});

test("a transaction that does not fit into a full attempt begins the second one at once, and further ones wait", async () => {
  assert.equal(await attemptsFor([8 * MIB, 100]), 2);
  assert.equal(await attemptsFor([8 * MIB, 8 * MIB, 100]), 2);
});
