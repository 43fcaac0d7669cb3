/**
 * Combines the options of jobs at random, and compares a cluster with a model after each operation. `TEST_JOB_SEEDS=7`
 * or `=1..500` chooses the seeds.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { type GroupSpec, HOUR_MS, type JobSpec, MINUTE_MS } from "./job-spec.ts";
import { withModel } from "./with-model.ts";

const { TEST_THOROUGH, TEST_JOB_SEEDS = TEST_THOROUGH === "1" ? "1..30" : "2..3" } = process.env;
assert.match(TEST_JOB_SEEDS, /^\d+(\.\.\d+)?$/);
const [first = 1, last = first] = TEST_JOB_SEEDS.split("..").map(Number);

const GROUP: GroupSpec = {
  ...{
    topic: "a",
    name: "a1",
    partitions: 1,
    order: "key",
    afterDeadLetter: "pass",
    onExpiry: "deadLetter",
    attempts: 1,
  },
  ...{
    concurrency: 0,
    tenantConcurrency: 1,
    tenantIntervalMs: 0,
    keepsFinished: true,
    takesBatches: false,
    isTransactional: false,
  },
};
const ORDERED = { seed: 1, brokers: 1, groups: [GROUP] };
const job = (name: string, options: JobSpec["options"]): JobSpec => ({
  name,
  topic: GROUP.topic,
  group: GROUP.name,
  options,
});

test("a job that is cancelled while it runs counts that attempt", () =>
  withModel(ORDERED, (run, operations) =>
    run.inTurn(
      () => operations.send(job("j1", {})),
      () => operations.cancel(run.find("j1")),
      () => run.end(run.find("j1"), "throw"),
    ),
  ));

test("a rescheduled job does not hold its key while its tenant is busy", () =>
  withModel(ORDERED, (run, operations) =>
    run.inTurn(
      () => operations.send(job("j1", { tenant: "busy" })),
      () => operations.send(job("j2", { key: "k" })),
      () => operations.send(job("j3", { key: "k", tenant: "busy" })),
      () => operations.send(job("j4", { key: "k" })),
      () => operations.reschedule(run.find("j3"), HOUR_MS / 2),
      () => run.end(run.find("j2"), "succeed"),
    ),
  ));

test("a retried parent that is blocked does not hold its key while its tenant is busy", () =>
  withModel(ORDERED, (run, operations) =>
    run.inTurn(
      () => operations.send(job("j1", { tenant: "busy" })),
      () =>
        operations.sendFlow({
          ...job("j2", { key: "k", tenant: "busy" }),
          children: [job("j3", { key: "k" }), job("j4", {})],
        }),
      () => run.end(run.find("j4"), "throw"),
      () => operations.resolve(run.find("j4"), "retryDead"),
      () => operations.resolve(run.find("j2"), "retryDead"),
      () => operations.send(job("j5", { key: "k" })),
      () => run.end(run.find("j3"), "succeed"),
    ),
  ));

test("a job that is rescheduled a second time gives up its place in the line of its key", () =>
  withModel(ORDERED, (run, operations) =>
    run.inTurn(
      () => operations.send(job("j1", { key: "k" })),
      () => operations.send(job("j2", { key: "k", delayMs: HOUR_MS })),
      () => operations.reschedule(run.find("j2"), 0),
      () => operations.send(job("j3", { key: "k" })),
      () => operations.reschedule(run.find("j2"), MINUTE_MS),
      () => operations.advance(),
    ),
  ));

for (let seed = first; seed <= last; seed++) {
  // One broker is several times as fast, and rebuilds its queues after a restart like a new leader.
  const [brokers, length] = seed % 8 === 2 ? [3, 40] : [1, 80];
  test(`jobs with random options behave like the model, with seed ${seed}`, () =>
    withModel({ seed, brokers }, (run, operations) =>
      run.inTurn(...Array.from({ length }, () => () => operations.doOne())),
    ));
}
