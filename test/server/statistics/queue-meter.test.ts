import assert from "node:assert/strict";
import { test } from "node:test";
import { defaultQueueSettings } from "../../../src/base/queues/queue-settings.ts";
import { sumReports } from "../../../src/core/broker/queues/queue-report.ts";
import { noTotals } from "../../../src/core/broker/queues/state/group-state.ts";
import { type MeasuredQueue, QueueMeter } from "../../../src/server/statistics/queue-meter.ts";
import { FakeClock, settle } from "../../support/fake-clock.ts";
import { immediateLane } from "../../support/immediate-lane.ts";

/** Begins to lead a partition in which this many jobs are done already. */
const leadership = (done: number) => ({
  totalsAtStart: { ...noTotals(), done },
  state: { totals: { ...noTotals(), done } },
  partition: { isLed: true, replica: { appliedIndex: 1 } },
});

function given() {
  const clock = new FakeClock();
  const info = {
    id: 1,
    topic: "emails",
    name: "mailer",
    latestPartitions: 0,
    settings: defaultQueueSettings("emails", "mailer"),
  };
  const queue = { info, hasDemand: false, takers: [], dispatchers: new Map<number, ReturnType<typeof leadership>>() };
  const disk = { hangs: false };
  const meter = new QueueMeter({
    queues: () => [queue],
    count: async () =>
      disk.hangs
        ? await new Promise<never>(() => {})
        : { ...sumReports(1, []), partitions: [...queue.dispatchers.keys()], waiting: 7 },
    rows: { set() {}, delete() {} },
    lane: immediateLane,
    clock,
  });
  const measureAfter = async (ms: number): Promise<MeasuredQueue> => {
    const measuring = meter.measure();
    await settle();
    clock.advance(ms);
    return (await measuring)[0] as MeasuredQueue;
  };
  return { clock, queue, disk, measureAfter };
}

test("the counters of a broker neither jump nor fall when leaders move", async () => {
  const { queue, measureAfter } = given();
  const done = async (): Promise<number> => (await measureAfter(1_000)).totals.done;
  const first = leadership(1_000_000);
  queue.dispatchers.set(0, first);
  first.state.totals.done += 5;
  assert.equal(await done(), 5, "only jobs since the beginning of the leadership count");

  first.partition.isLed = false;
  first.state.totals.done += 70;
  assert.equal(await done(), 5, "the next leader counts what a follower applies");
  queue.dispatchers.delete(0);
  assert.equal(await done(), 5);

  const second = leadership(1_000_075);
  queue.dispatchers.set(0, second);
  second.state.totals.done += 2;
  assert.equal(await done(), 7);
});

test("rates cover the last seconds, and the time of the last dead letter is remembered", async () => {
  const { queue, measureAfter } = given();
  const led = leadership(500);
  queue.dispatchers.set(0, led);
  assert.equal((await measureAfter(5_000)).report.deadLetterAgeMs, undefined);
  led.state.totals.done += 100;
  led.state.totals.deadLettered += 1;
  assert.equal((await measureAfter(5_000)).report.donePerSecond, 20);
  const { donePerSecond, deadLetterAgeMs } = (await measureAfter(5_000)).report;
  assert.deepEqual([donePerSecond, deadLetterAgeMs], [0, 5_000]);
});

test("a disk that hangs does not hold up the report, and the jobs become unknown", async () => {
  const { clock, queue, disk, measureAfter } = given();
  queue.dispatchers.set(0, leadership(0));
  await measureAfter(0);
  disk.hangs = true;
  const { partitions, waiting } = (await measureAfter(300)).report;
  assert.deepEqual([partitions, waiting], [1, 7]);
  clock.advance(30_000);
  assert.equal((await measureAfter(300)).report.partitions, 0);
});

test("an idle group is not counted again until an entry is applied or a worker comes, but its jobs grow older", async () => {
  const { clock, queue } = given();
  const queues = Array.from({ length: 2_000 }, (_, id) => ({
    ...queue,
    info: { ...queue.info, id },
    dispatchers: new Map([[0, leadership(0)]]),
  }));
  const last = queues[1_999] as (typeof queues)[number];
  const counted = new Set<number>();
  const jobs = { ...sumReports(1, []), partitions: [0], waiting: 7, oldestWaitingMs: 1 };
  const meter = new QueueMeter({
    queues: () => queues,
    count: async ({ info }) => counted.add(info.id) && jobs,
    ...{ rows: { set() {}, delete() {} }, lane: immediateLane, clock },
  });
  const measure = async (afterMs: number) => {
    clock.advance(afterMs);
    counted.clear();
    return ((await meter.measure()).at(-1) as MeasuredQueue).report;
  };
  await measure(0);
  const { partitions, waiting, oldestWaitingMs } = await measure(60_000);
  assert.deepEqual([partitions, waiting, oldestWaitingMs, counted.size], [1, 7, 60_001, 500]);

  const led = last.dispatchers.get(0) as ReturnType<typeof leadership>;
  led.partition.replica.appliedIndex += 1;
  led.state.totals.done += 20;
  assert.deepEqual([(await measure(2_000)).donePerSecond, counted.size], [10, 101], "the rate excludes the rest");
  for (const _ of [1, 2]) await measure(5_000);
  await measure(0);
  assert.equal(counted.size, 0);
  last.hasDemand = true;
  assert.deepEqual([(await measure(0)).workers, counted.size], [1, 1]);
});

test("an idle group is counted again when its broker leads another partition with a log of the same length", async () => {
  const { clock, queue } = given();
  const queues = Array.from({ length: 2_000 }, (_, id) => ({
    ...queue,
    info: { ...queue.info, id },
    dispatchers: new Map([[0, leadership(0)]]),
  }));
  const meter = new QueueMeter({
    queues: () => queues,
    count: async ({ dispatchers }) => {
      const partitions = [...dispatchers.keys()];
      return { ...sumReports(1, []), partitions, dead: dispatchers.has(1) ? 3 : 0 };
    },
    ...{ rows: { set() {}, delete() {} }, lane: immediateLane, clock },
  });
  await meter.measure();
  const { dispatchers } = queues[1_999] as (typeof queues)[number];
  dispatchers.delete(0);
  dispatchers.set(1, leadership(0));
  assert.equal((await meter.measure()).at(-1)?.report.dead, 3);
});
