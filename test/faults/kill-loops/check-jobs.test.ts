import assert from "node:assert/strict";
import { test } from "node:test";
import { leaseId } from "../../../src/core/broker/queues/state/lease-id.ts";
import { checkJobs, type GroupRun, type WorkerAction } from "./check-jobs.ts";

/** Each call is `OFFSET ATTEMPT TERM KIND…`, and begins when the one before it has ended. All jobs have one key. */
function check(calls: readonly string[], change: Partial<GroupRun> = {}) {
  const record = (offset: number) => ({ partition: 0, offset, value: `job-${offset + 1}` });
  const actions = calls.flatMap((call, at) => {
    const [offset, attempt, term, ...kinds] = call.split(" ");
    const common = {
      ...record(Number(offset)),
      atMs: at,
      group: "",
      key: "k",
      attempt: Number(attempt),
      lease: leaseId(Number(term), at),
    };
    return ["began", ...kinds].map((kind) => ({ ...common, kind }) as WorkerAction);
  });
  const totals = { done: 2, deadLettered: 0, lostLeases: 0 };
  return checkJobs({
    isOrdered: false,
    acknowledged: [record(0), record(1)],
    records: 2,
    actions,
    deadLetters: [],
    totals,
    ...change,
  });
}

const [FIRST, SECOND] = ["0 1 1 succeeded accepted", "1 1 2 succeeded accepted"];

test("a failure, a counted lost lease and a failover explain repeated calls", () => {
  const { violations, repeated } = check(
    ["0 1 1 threw accepted", "0 2 1", "0 3 1 succeeded lost", "0 3 2 succeeded accepted", SECOND],
    {
      totals: { done: 2, deadLettered: 0, lostLeases: 1 },
    },
  );
  assert.deepEqual([violations, [...repeated.values()]], [[], [1, 1, 1]]);
});

const BROKEN: readonly (readonly [string, RegExp, readonly string[], Partial<GroupRun>?])[] = [
  ["a forgotten job", /no handler got job-2/, [FIRST]],
  ["a job that never succeeded", /neither succeeded/, [FIRST, "1 1 1"]],
  [
    "a job that is counted twice",
    /counted 3 done/,
    [FIRST, SECOND],
    { totals: { done: 3, deadLettered: 0, lostLeases: 0 } },
  ],
  [
    "a good job among the dead letters",
    /dead letter of job-1/,
    [FIRST, SECOND],
    { deadLetters: [{ partition: 0, offset: 0, value: "job-1" }] },
  ],
  ["a call after an accepted success", /ran as attempt 2/, [FIRST, "0 2 1 succeeded", SECOND]],
  ["an attempt that goes back", /ran as attempt 1 after attempt 2/, ["0 2 1", "0 1 2 succeeded", SECOND]],
  ["an uncounted attempt without a failover", /ran as attempt 1 after attempt 1/, ["0 1 1", FIRST, SECOND]],
  ["a lost lease that is not counted", /has counted 0/, ["0 1 1", "0 2 1 succeeded", SECOND]],
  ["a job that overtakes its key", /began before 0\/0/, [SECOND, FIRST], { isOrdered: true }],
];

for (const [name, problem, calls, change] of BROKEN)
  test(`the ledger finds ${name}`, () => assert.match(check(calls, change).violations.join(), problem));
