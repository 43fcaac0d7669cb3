import assert from "node:assert/strict";
import { test } from "node:test";
import { finishedJobs } from "../../../../src/core/broker/backup/finished-jobs.ts";
import { GroupState } from "../../../../src/core/broker/queues/state/group-state.ts";
import { GroupSteps } from "../../../../src/core/broker/queues/state/group-steps.ts";
import type { FinishedJobs } from "../../../../src/core/broker/queues/state/queue-steps.ts";

const restore = (group: GroupState, jobs: FinishedJobs, nextOffset = 0) =>
  new GroupSteps(group, { term: 1, timeMs: 0, nextOffset, observer: undefined }).apply({
    kind: "restore",
    group: 1,
    ...jobs,
  });

test("the pages of a group with many gaps and dead letters restore the same group, even if each is repeated", () => {
  const [source, copy, end] = [new GroupState(false, 7), new GroupState(false, 0), 45_000];
  for (let offset = 10; offset < end - 10; offset += 3) source.finish(offset, offset + 2, "done");
  for (let offset = 10; offset < 3_000; offset += 3)
    source.dead.add(offset, { attempts: 2, reason: "failed", error: "no", timeMs: 1, heldKey: 0 });
  let pages = 0;
  for (let from = 0; pages === 0 || from > 0; pages++) {
    const page = finishedJobs(source, from, end);
    assert.ok(page.finished.length <= 10_000 && page.deadLetters.length <= 500);
    for (const _ of [1, 2]) restore(copy, page);
    from = page.next;
  }
  const facts = (group: GroupState) =>
    Array.from({ length: end + 1 }, (_, offset) => [group.isUnfinished(offset), group.dead.get(offset)?.error].join());
  assert.deepEqual([pages, facts(copy)], [3, facts(source)]);
});

test("a restore changes no job that is in the log, and takes no unbounded memory", () => {
  const group = new GroupState(false, 0);
  restore(group, { finished: [[0, 8]], deadLetters: [] }, 5);
  assert.deepEqual(
    [4, 5, 7, 8].map((offset) => group.isUnfinished(offset)),
    [true, false, false, true],
  );
  assert.equal(restore(group, { finished: [[2 ** 50, 2 ** 50 + 1]], deadLetters: [] }, 5).refused.length, 1);
  assert.ok(group.isUnfinished(2 ** 50));
});
