import assert from "node:assert/strict";
import { test } from "node:test";
import type { HandlerCall } from "./handler-calls.ts";
import type { LedgerStep } from "./job-ledger.ts";
import { grant, NOW_MS, settle, TestGroup } from "./test-group.ts";

const first = { group: 1, offsets: [0] };
const bury: LedgerStep = { kind: "bury", ...first, holdsKeys: true };
const expire: LedgerStep = { kind: "skip", ...first, why: "expired" };
const LATER_MS = NOW_MS + 5_000;

const ordered = (): TestGroup => new TestGroup({ orderByKey: true, holdKeys: true });
/** Job 0 has lease 1, and its handler was called. */
const called = (call: Partial<HandlerCall> = {}, group = new TestGroup()): TestGroup =>
  group.apply(grant(1, 0)).call(1, call);
const rejected = (group?: TestGroup): TestGroup =>
  called({ result: "rejected" }, group).apply(settle(1, "failed", { deadReason: "rejected" }));

function buried(group: TestGroup): TestGroup {
  group.deadLetterTopic.add(0);
  return rejected(group).apply(bury);
}

function toldAccepted(group: TestGroup): TestGroup {
  return group.note(group.calls.judged(group.job, { lease: 1 } as HandlerCall, "accepted"));
}

const CORRECT: Readonly<Record<string, () => TestGroup>> = {
  "a failure, a lost lease and a late success, and then the next job of the key": () =>
    toldAccepted(called({ result: "threw" }, ordered()).apply(settle(1, "failed", { dueMs: NOW_MS })))
      .apply(grant(2, 0))
      .call(2, { attempt: 2, result: "succeeded" })
      .apply(settle(2, "lost"), settle(2, "done", first), grant(3, 1))
      .end(),
  "the same attempt again after a lease that a former leader did not commit": () =>
    new TestGroup().call(1).call(2).apply(grant(2, 0)).end(1),
  "a job that was sent while it was being cancelled": () =>
    new TestGroup()
      .call(1)
      .apply({ kind: "cancel", ...first }, grant(1, 0))
      .end(),
  "a job that overtakes a delayed one of its key": () =>
    new TestGroup({ orderByKey: true }, { dueMs: LATER_MS }).apply(grant(1, 1)),
};

for (const [name, run] of Object.entries(CORRECT))
  test(`the checkers accept ${name}`, () => assert.deepEqual(run().found, []));

const BROKEN: readonly (readonly [name: string, invariant: RegExp, run: () => TestGroup])[] = [
  [
    "a job that is done although its handler threw",
    /result of its handler/,
    () => called({ result: "threw" }).apply(settle(1, "done")),
  ],
  [
    "a failure of a handler that still runs",
    /result of its handler/,
    () => called().apply(settle(1, "failed", { dueMs: NOW_MS })),
  ],
  ["a begun job that is released", /result of its handler/, () => called().apply(settle(1, "released"))],
  [
    "a released job that begins",
    /runs again only/,
    () => new TestGroup().apply(grant(1, 0), settle(1, "released")).call(1).end(),
  ],
  ["two calls with one lease", /runs again only/, () => called().call(1)],
  ["a second call while the first lease lasts", /runs again only/, () => called().call(2).apply(grant(2, 0)).end()],
  ["a lease that its leader never writes", /runs again only/, () => new TestGroup().call(1).end()],
  [
    "an attempt that is not counted",
    /never go back/,
    () => called().apply(settle(1, "lost"), grant(2, 0)).call(2).end(),
  ],
  [
    "an uncommitted attempt that goes back",
    /never go back/,
    () => new TestGroup().call(1, { attempt: 2 }).call(2).end(1),
  ],
  ["another record", /record that was sent/, () => called({ value: "other" })],
  ["a wrong verdict", /told whether/, () => toldAccepted(called().apply(settle(1, "lost")))],
  ["a strict job before its commit", /strict group/, () => ordered().call(1)],
  [
    "a job that begins with a lost lease",
    /after its lease has ended/,
    () => ordered().apply(grant(1, 0), settle(1, "lost")).call(1),
  ],
  ["a job that overtakes its key", /predecessor/, () => ordered().apply(grant(1, 1))],
  ["a job beside a running one of its key", /predecessor/, () => ordered().apply(grant(1, 0), grant(2, 1))],
  ["a job behind a dead letter that holds its key", /predecessor/, () => buried(ordered()).apply(grant(2, 1))],
  ["an early lease", /before it is due/, () => new TestGroup({}, { dueMs: LATER_MS }).apply(grant(1, 0))],
  ["an early call", /before it is due/, () => new TestGroup({}, { dueMs: LATER_MS }).call(1)],
  [
    "an early retry",
    /before it is due/,
    () => called().apply(settle(1, "postponed", { dueMs: LATER_MS }), grant(2, 0)),
  ],
  [
    "a shortened delay",
    /before it is due/,
    () => called({ notBeforeMs: LATER_MS }).apply(settle(1, "postponed", { dueMs: NOW_MS })),
  ],
  [
    "a retry that is due in 1970",
    /before it is due/,
    () => called({ result: "threw" }).apply(settle(1, "failed", { dueMs: 1_000 })),
  ],
  ["a dead letter that is not in its topic", /in its topic/, () => rejected().apply(bury)],
  ["a dead letter after one lost lease", /used up/, () => called().apply(settle(1, "lost", { deadReason: "lost" }))],
  [
    "a retry after the last failure",
    /used up/,
    () => called({ result: "threw" }, new TestGroup({ failuresMax: 1 })).apply(settle(1, "failed")),
  ],
  [
    "a suspect job in company",
    /runs alone/,
    () => new TestGroup({ lostLeasesMax: 2 }).apply(grant(1, 0), settle(1, "lost"), grant(2, 0, 1)),
  ],
  ["an early expiry", /expires only/, () => new TestGroup({}, { expiresMs: LATER_MS }).apply(expire)],
  [
    "the expiry of a begun job",
    /expires only/,
    () => called({}, new TestGroup({}, { expiresMs: 1 })).apply(settle(1, "lost"), expire),
  ],
  [
    "a duplicate that runs",
    /duplicate does not run/,
    () => new TestGroup({}, { isDuplicate: true }).apply(grant(1, 0)),
  ],
  [
    "an original that is skipped",
    /only duplicates/,
    () => new TestGroup().apply({ kind: "skip", ...first, why: "duplicate" }),
  ],
  ["a purge that nobody asked for", /only an operator/, () => new TestGroup().apply({ kind: "purge", before: 1 })],
];

for (const [name, invariant, run] of BROKEN) {
  test(`the checkers find ${name}`, () => {
    const { found } = run();
    assert.equal(found.length, 1, found.join());
    assert.match(found.join(), invariant);
  });
}
