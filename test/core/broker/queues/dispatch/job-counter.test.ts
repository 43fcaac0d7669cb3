import assert from "node:assert/strict";
import { test } from "node:test";
import { JobCounter } from "../../../../../src/core/broker/queues/dispatch/job-counter.ts";
import { UNTRIED } from "../../../../../src/core/broker/queues/state/tried-jobs.ts";
import { leaderOf, NOW_MS } from "../leader/led-partition.ts";
import { Partition } from "../state/partition.ts";

test("a count stays sliced, and invents no waiting jobs, although all pages of marks change during its pauses", async (context) => {
  const [pages, pageMarks] = [400, 256];
  const partition = new Partition();
  partition.step({ kind: "begin", group: 1, isOrdered: false, from: "earliest" });
  const jobs = Array.from({ length: pageMarks }, (_, position) => ({ position, dueMs: NOW_MS + 1_000 }));
  for (let page = 0; page < pages; page++) partition.append(pageMarks, jobs);
  const [{ led }, group] = [leaderOf(partition), partition.group()];
  const isUntouched = group.isUntouched.bind(group);
  let examined = 0;
  group.isUntouched = (offset) => ++examined > 0 && isUntouched(offset);
  let pauses = 0;
  const soon = context.mock.method(led.services.clock, "soon", (run: () => void) => {
    partition.step({
      kind: "cancel",
      group: 1,
      offsets: Array.from({ length: pages }, (_, page) => page * pageMarks + pauses),
    });
    pauses += 1;
    examined = 0;
    run();
  });
  const counter = new JobCounter(led, group, { jobsEnd: Number.POSITIVE_INFINITY });

  assert.equal((await counter.count()).waiting, 0);
  assert.equal(examined, 100 * pageMarks);

  soon.mock.restore();
  assert.equal((await counter.count()).delayed, pages * (pageMarks - pauses));
});

test("a count pauses among many returned jobs, and counts them all", async (context) => {
  const jobs = 50_000;
  const partition = new Partition();
  partition.step({ kind: "begin", group: 1, isOrdered: false, from: "earliest" });
  partition.append(jobs);
  const [{ led }, group] = [leaderOf(partition), partition.group()];
  for (let offset = 0; offset < jobs; offset++)
    group.tried.set(offset, { ...UNTRIED, attempts: 1, dueMs: NOW_MS + 1_000 });
  const soon = context.mock.method(led.services.clock, "soon", (run: () => void) => run());

  const { waiting, retrying } = await new JobCounter(led, group, { jobsEnd: Number.POSITIVE_INFINITY }).count();

  // Two pauses are those of the search for the oldest untouched job.
  assert.deepEqual([waiting, retrying, soon.mock.callCount()], [0, jobs, 4]);
});
