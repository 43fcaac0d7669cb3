import assert from "node:assert/strict";
import { test } from "node:test";
import { nextOccurrence } from "../../../../../src/base/queues/recurrence.ts";
import type { Topic } from "../../../../../src/client/index.ts";
import {
  newestOccurrences,
  OccurrenceBacklog,
} from "../../../../../src/core/broker/queues/leader/missed-occurrences.ts";
import { QueueState } from "../../../../../src/core/broker/queues/state/queue-state.ts";
import { clusterWithTopic } from "../../../../testing/support.ts";

const now = Date.parse("2027-03-01T00:30Z");
const cron = "0 * * * *";

async function hoursIn(topic: Topic<number>, ofValue = 0): Promise<number[]> {
  const hours: number[] = [];
  for await (const { value, timestampMs } of topic.read({ from: "earliest", to: "latest" }))
    if (value === ofValue) hours.push(new Date(timestampMs).getUTCHours());
  return hours;
}

test("missed chooses the occurrences after an outage, and a short one drops none", async (t) => {
  const { cluster, topic } = await clusterWithTopic(t, { now });
  const choices = ["recent", "skip", "last", "all"] as const;
  for (const [value, missed] of choices.entries()) await topic.schedule(missed, value, { cron, missed });
  const afterOutage = async (duration: string): Promise<string[]> => {
    for (const broker of [1, 2, 3]) cluster.kill(broker);
    await cluster.clock.advance(duration);
    for (const broker of [1, 2, 3]) cluster.restart(broker);
    await cluster.clock.advance("10 seconds");
    return await Promise.all(choices.map(async (_, value) => (await hoursIn(topic, value)).join()));
  };
  assert.deepEqual(await afterOutage("3 hours"), ["1", "", "3", "1,2,3"]);
  assert.deepEqual(await afterOutage("30 minutes"), ["1,4", "4", "3,4", "1,2,3,4"]);
});

test("a job holds its schedule back until the topic has groups and all have finished it, and operators see that", async (t) => {
  const { cluster, quire, topic } = await clusterWithTopic(t, { now });
  const seenAfter = async (duration: string): Promise<unknown[]> => {
    await cluster.clock.advance(duration);
    const problems = (await quire.statistics().cluster()).problems.filter(({ kind }) => kind === "SCHEDULE_HELD");
    return [await hoursIn(topic), (await quire.schedules())[0]?.heldBy?.group, problems.length];
  };
  await topic.schedule("sync", 0, { cron, overlap: "wait", missed: "skip" });
  assert.deepEqual(await seenAfter("2 hours"), [[1], "", 0]);
  await topic.queue("slow").create();
  await topic.work("quick", () => {});
  assert.deepEqual(await seenAfter("1 hour"), [[1], "slow", 1]);
  await topic.work("slow", (_, job) => job.deadLetter("no use"));
  assert.deepEqual(await seenAfter("1 minute"), [[1, 3], undefined, 0]);
});

test("deleting the record of the last job, or setting the schedule without overlap, ends a hold", async (t) => {
  const { cluster, topic } = await clusterWithTopic(t, { now });
  await topic.schedule("sync", 0, { cron, overlap: "skip" });
  await cluster.clock.advance("2 hours");
  await topic.trim(0, 1);
  await cluster.clock.advance("2 hours");
  assert.equal((await topic.schedule("sync", 0, { cron })).overlap, "allow");
  await cluster.clock.advance("1 hour");
  assert.deepEqual(await hoursIn(topic), [3, 5]);
  await assert.rejects(
    topic.schedule("sync", 0, { cron, overlap: "never" as "skip" }),
    /overlap is "never"; use one of allow, skip, wait/,
  );
});

test("a snapshot has the last job of a schedule", () => {
  const [state, copy] = [new QueueState(), new QueueState()];
  state.scheduledJobs.set(3, { offset: 7, heldSinceMs: now });
  copy.decode(state.encode());
  assert.deepEqual(copy.scheduledJobs, state.scheduledJobs);
});

test("the search from the end finds the same occurrences as a walk, also when the clocks change", () => {
  for (const expression of ["30 2 * * *", "*/20 1-3 * * *"]) {
    for (const fromMs of [Date.parse("2027-03-27T00:07Z"), Date.parse("2027-10-30T00:07Z")]) {
      const times = { cron: expression, timeZone: "Europe/Berlin", everyMs: 0, sinceMs: 0 };
      const toMs = fromMs + 2 * 86_400_000;
      const walked: number[] = [];
      for (
        let timeMs = nextOccurrence(times, fromMs);
        timeMs !== undefined && timeMs <= toMs;
        timeMs = nextOccurrence(times, timeMs)
      )
        walked.unshift(timeMs);
      assert.deepEqual([...newestOccurrences(times, fromMs, toMs)], walked);
    }
  }
});

test("a backlog has the newest 1,000 occurrences, however long the outage was and however it grows", () => {
  const backlog = new OccurrenceBacklog({ cron: "", timeZone: "", everyMs: 100, sinceMs: 0 });
  const next = (firstMs: number, nowMs: number): number => backlog.next(firstMs, nowMs) ?? next(firstMs, nowMs);
  const oldestMs = now - 999 * 100;
  assert.equal(next(100, now), oldestMs);
  assert.equal(next(oldestMs + 100, now), oldestMs + 100);
  assert.equal(next(oldestMs + 200, now + 500), oldestMs + 500);
});
