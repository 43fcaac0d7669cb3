import assert from "node:assert/strict";
import { test } from "node:test";
import { KIB, MIB } from "../../../../../src/base/limits.ts";
import { resultBytesOf } from "../../../../../src/base/queues/job-results.ts";
import { PackedResults } from "../../../../../src/base/queues/packed-results.ts";
import { EntryKind } from "../../../../../src/base/records/entry-kind.ts";
import { FinishedPage } from "../../../../../src/core/broker/queues/results/finished-page.ts";
import { decodeSteps, encodeSteps, type QueueStep } from "../../../../../src/core/broker/queues/state/queue-steps.ts";
import { Partition } from "./partition.ts";

const VALUES = [Buffer.from("first"), Buffer.alloc(0), Buffer.alloc(40 * KIB, "\0é"), Buffer.of(0)];
const ENCODED = VALUES.map((value) => value.toString("base64") || null);
const TENANTS = [1, 2 ** 52 - 1, 2 ** 32, 7, 8];
const GRANT = { kind: "grant", group: 1, lease: 1, worker: "w\0", leaseMs: 9, offsets: [0, 1, 2, 3, 4] } as const;
const SETTLE = { kind: "settle", group: 1, lease: 1, ending: "done", offsets: [3, 0, 1, 2] } as const;
const PAUSE = { kind: "pause-tenants", group: 1, tenants: [7], untilMs: 5 } as const;
const STEPS: readonly QueueStep[] = [
  { ...GRANT, tenants: TENANTS },
  PAUSE,
  { ...SETTLE, results: PackedResults.of(VALUES) },
];

/** The entry as release 0.3.0 wrote it. Its offsets are differences. */
const WITHOUT_COLUMNS = Buffer.from(
  `\u0001${JSON.stringify([
    { ...GRANT, offsets: [0, 1, 1, 1, 1], tenants: TENANTS },
    PAUSE,
    { ...SETTLE, offsets: [3, -3, 1, 1], results: ENCODED },
  ])}`,
);

test("only an entry with columns has version 2, and is read as it was written", () => {
  assert.deepEqual([encodeSteps([GRANT, PAUSE, SETTLE])[0], encodeSteps(STEPS)[0]], [1, 2]);
  assert.deepEqual(decodeSteps(encodeSteps(STEPS)), STEPS);
});

test("both versions of an entry lead to the same state", () => {
  const [json, columns] = [WITHOUT_COLUMNS, encodeSteps(STEPS)].map((entry) => {
    const partition = new Partition();
    partition.step({ kind: "begin", group: 1, isOrdered: false, from: "earliest" });
    partition.step({ kind: "keep-finished", group: 1, ms: 1_000, bytes: MIB, version: 1 });
    partition.append(5);
    partition.apply(EntryKind.queueSteps, entry);
    return partition;
  });
  assert.deepEqual(
    SETTLE.offsets.map((offset) => columns?.group().finished?.get(offset)?.result || null),
    ENCODED,
  );
  assert.deepEqual(columns?.state.encode(), json?.state.encode());
});

test("an entry that lacks the end of a column is corrupt", () => {
  for (const step of STEPS.filter((each) => each !== PAUSE))
    assert.throws(() => decodeSteps(encodeSteps([step]).subarray(0, -1)), { reason: "LOG_CORRUPT" });
});

test("packed results count at least as much as their base64", () =>
  assert.ok(resultBytesOf({ results: PackedResults.of(VALUES) }) >= resultBytesOf({ results: ENCODED })));

test("a row of a finished job keeps the highest bytes of its fields", () => {
  const page = new FinishedPage();
  const numbers = { offset: 2 ** 48 - 2, timeMs: 2 ** 41 + 2 ** 33 + 3, attempts: 2 ** 31 - 1 };
  const texts = { error: "e".repeat(300), result: btoa("r".repeat(64 * KIB)) };
  const job = { ...numbers, ...texts, id: [-2, 2 ** 31 - 3], outcome: "expired" } as const;
  page.add(job);
  assert.deepEqual(page.jobAt(0), job);
});
