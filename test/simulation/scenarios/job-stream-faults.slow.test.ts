import assert from "node:assert/strict";
import { test } from "node:test";
import { parseJobToken } from "../../../src/api/queues/job-token.ts";
import { termOfLease } from "../../../src/core/broker/queues/state/lease-id.ts";
import { atEveryStep, STEP_FAULTS, type StepFault, type StepRun } from "./every-step.ts";
import { GROUP, numbers } from "./scenario.ts";
import { StreamWorker } from "./stream-worker.ts";

const JOBS = 18;
const KEYS = 6;
const topic = { partitions: 3 };

/**
 * Two workers run the jobs through one broker, and return through another if it fails. Resolves when all jobs are done
 * and all results are answered.
 */
async function runJobs(
  { scenario, client, accepting, underFault }: StepRun,
  orderByKey: boolean,
): Promise<StreamWorker[]> {
  await (await client.topic.work(GROUP, () => {}, { order: orderByKey ? "key" : "none" })).close();
  await Promise.all(numbers(JOBS).map((value) => client.topic.send(value, { key: `key-${value % KEYS}` })));
  const run = (value: number): Promise<void> => scenario.sleep(5 + (value % 4) * 10);
  const workers = await underFault(async () => {
    const started = [1, 3].map(
      (maxJobs) => new StreamWorker(scenario, client, accepting, { maxJobs, workerId: `worker-${maxJobs}`, run }),
    );
    await scenario.until(
      () => new Set(started.flatMap(({ values }) => values)).size === JOBS && started.every(({ isIdle }) => isIdle),
    );
    return started;
  });
  await scenario.until(
    async () => (await client.queue.describe()).totals.done === JOBS && workers.every(({ isIdle }) => isIdle),
  );
  assert.ok(
    (workers[0]?.runningMax ?? 0) <= 1 && (workers[1]?.runningMax ?? 0) <= 3,
    "no worker has more jobs than it asks for",
  );
  return workers;
}

function assertInvisible({ victim }: StepFault, workers: readonly StreamWorker[]): void {
  if (victim === "leader") for (const { ends } of workers) assert.deepEqual(ends, []);
}

for (const fault of STEP_FAULTS) {
  test(`${fault.action} the ${fault.victim} at any step: each job of an ordered group runs once, in the order of its key, and its result counts`, () =>
    atEveryStep({ ...fault, stride: 37, topic }, async (run) => {
      const workers = await runJobs(run, true);

      assertInvisible(fault, workers);
      const runs = workers.flatMap((worker) => worker.runs).sort((a, b) => a.value - b.value);
      assert.deepEqual(
        runs.map(({ value, job }) => [value, job.attempt]),
        numbers(JOBS).map((value) => [value, 1]),
      );
      for (const [at, { startMs }] of runs.entries())
        assert.ok(startMs >= (runs[at - KEYS]?.endMs ?? 0), `job ${at} follows the earlier job of its key`);
      assert.deepEqual(
        new Set(workers.flatMap(({ verdicts, lostTokens }) => [...verdicts, ...lostTokens])),
        new Set(["ok"]),
      );
      assert.equal((await run.client.queue.describe()).totals.lostLeases, 0);
    }));

  test(`${fault.action} the ${fault.victim} at any step: a group that is not strict repeats a job only under a later leader`, () =>
    atEveryStep({ ...fault, stride: 79, topic }, async (run) => {
      const workers = await runJobs(run, false);

      assertInvisible(fault, workers);
      const starts = workers.flatMap(({ runs }) =>
        runs.map(({ value, job }) => `${value} in term ${termOfLease(parseJobToken(job.token, "token").leaseId)}`),
      );
      assert.equal(new Set(starts).size, starts.length, starts.join(", "));
      assert.equal((await run.client.queue.describe()).totals.lostLeases, 0);
    }));
}
