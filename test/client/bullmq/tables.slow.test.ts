/** The counterparts in the tables of docs/move-in/bullmq.md. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { test } from "node:test";
import type { Job, OnChildFailure, Transaction } from "../../../src/client/index.ts";
import { hang, Scenario } from "../../simulation/scenarios/scenario.ts";
import { Inbox } from "../../testing/support.ts";
import { GROUP, MINUTE_MS, setUp } from "./set-up.ts";

const untilAborted = (_: unknown, { signal }: Job<unknown>): Promise<unknown> => once(signal, "abort");

test("jobs run by priority and then in order, and a delayed one can be moved, promoted, replaced or removed", async (t) => {
  const { topic, queue, note, notedAfter } = await setUp(t);
  await topic.sendAll(["first", "second"]);
  await topic.send("urgent", { priority: 9 });
  for (const jobId of ["delayed", "moved", "promoted", "removed", "edited"])
    await topic.send(jobId, { jobId, delayMs: MINUTE_MS });
  await topic.send("new value", { jobId: "edited", replace: true, priority: 5 });
  const { waiting, delayed, waitingByPriority } = await queue.describe();
  assert.deepEqual([waiting, delayed, waitingByPriority[9]], [4, 4, 1]);
  await topic.work(GROUP, note);
  assert.deepEqual(await notedAfter(), ["urgent", "new value", "first", "second"]);
  await Promise.all([
    queue.reschedule("moved", { delayMs: 2 * MINUTE_MS }),
    queue.promote("promoted"),
    queue.cancel("removed"),
  ]);
  assert.deepEqual(
    [await notedAfter(), await notedAfter("1 minute"), await notedAfter("1 minute")],
    [["promoted"], ["delayed"], ["moved"]],
  );
});

test("jobs and flows for several queues are added together or not at all", async (t) => {
  const { quire, topic, note, notedAfter } = await setUp(t);
  const other = quire.topic("other");
  await other.create();
  for (const each of [topic, other]) await each.work(GROUP, note);
  const add = (tx: Transaction): void => {
    tx.send(other, 1);
    for (const value of [2, 4])
      tx.sendFlow({ topic, group: GROUP, value, children: [{ topic: other, group: GROUP, value: value + 1 }] });
  };
  await assert.rejects(
    quire.transaction((tx) => [add(tx), assert.fail("changed my mind")]),
    /changed my mind/,
  );
  await quire.transaction(add);
  assert.deepEqual((await notedAfter()).sort(), [1, 2, 3, 4, 5]);
});

test("ids deduplicate, throttle and debounce", async (t) => {
  const { topic, note, notedAfter } = await setUp(t);
  const modes = {
    unique: { unique: true },
    throttled: { deduplicateMs: MINUTE_MS },
    debounced: { debounceMs: MINUTE_MS },
  };
  const send = (round: number) =>
    Promise.all(Object.entries(modes).map(([jobId, mode]) => topic.send(`${jobId} ${round}`, { jobId, ...mode })));
  await send(1);
  assert.deepEqual(
    (await send(2)).map(({ duplicateOf }) => duplicateOf),
    [0, 1, undefined],
  );
  await topic.work(GROUP, note);
  assert.deepEqual(await notedAfter("40 seconds"), ["unique 1", "throttled 1"]);
  await send(3);
  assert.deepEqual(await notedAfter("40 seconds"), ["unique 3"]);
  await send(4);
  assert.deepEqual(await notedAfter("2 minutes"), ["unique 4", "throttled 4", "debounced 4"]);
});

test("of the jobs that are sent while one is active, the last runs afterwards", async (t) => {
  const { topic, note, notedAfter } = await setUp(t);
  const gate = new Inbox<true>();
  await topic.work("ordered", (value) => note(value) && gate.first(1), { order: "key", concurrency: 5 });
  for (const value of [1, 2, 3]) {
    await topic.send(value, { jobId: "deploy", key: "deploy", replace: true });
    assert.deepEqual(await notedAfter(), value === 1 ? [1] : []);
  }
  gate.add(true);
  assert.deepEqual(await notedAfter(), [3]);
});

test("a signal ends a send while the cluster is down", async (t) => {
  const { cluster, topic } = await setUp(t);
  cluster.kill(1);
  const controller = new AbortController();
  const sent = topic.send(1, { signal: controller.signal });
  await cluster.clock.advance("1 second");
  controller.abort();
  await assert.rejects(sent, /cancel|abort/i);
});

test("a job has three attempts unless it asks for others or is unrecoverable, and its dead letter can be retried", async (t) => {
  const { topic, queue, note, notedAfter } = await setUp(t);
  await topic.work(GROUP, (value, job) => (note(value) === "c" ? job.deadLetter("no use") : assert.fail("broken")));
  const [, own] = await Promise.all([topic.send("a"), topic.send("b", { retries: { attempts: 2 } }), topic.send("c")]);
  assert.equal((await notedAfter("1 minute")).sort().join(""), "aaabbc");
  assert.match((await queue.job(own))?.stack ?? "", /tables\.slow\.test/);
  await queue.retryDead([own]);
  assert.deepEqual([await notedAfter("1 minute"), await queue.discardDead("all")], [["b", "b"], 3]);
});

test("a running job reports progress, and ends by its timeout or a cancellation", async (t) => {
  const { cluster, topic, queue } = await setUp(t);
  const events = await queue.events();
  const [slow, unwanted] = [await topic.send(1, { retries: { attempts: 1 } }), await topic.send(2)];
  const handler = (value: unknown, job: Job<unknown>): unknown => {
    job.progress(0.4);
    return untilAborted(value, job);
  };
  await topic.work(GROUP, handler, { concurrency: 2, timeoutMs: MINUTE_MS });
  await cluster.clock.advance("1 second");
  assert.deepEqual([(await queue.job(slow))?.progress?.toFixed(1), await queue.cancel(unwanted)], ["0.4", "running"]);
  await assert.rejects(queue.result(unwanted), { reason: "JOB_CANCELLED" });
  await cluster.clock.advance("1 minute");
  const kinds: string[] = [];
  for await (const { kind, offset } of events) if (offset === slow.offset && kinds.push(kind) && kind === "dead") break;
  assert.deepEqual(kinds.slice(-2), ["failed", "dead"]);
});

test("the job of a worker that closes runs elsewhere, and its result is kept for the stated time", async (t) => {
  const { cluster, topic, queue } = await setUp(t);
  await topic.send(1, { jobId: "one" });
  const worker = await topic.work(GROUP, untilAborted);
  await cluster.clock.advance("1 second");
  await worker.close({ timeoutMs: 0 });
  await topic.work(GROUP, (_, job) => (job.attempt === 2 ? job.retryAfter(0) : job.attempt));
  assert.deepEqual([await queue.result("one"), (await queue.jobs("finished")).length], [3, 1]);
  await cluster.clock.advance("2 hours");
  assert.equal(await queue.job("one"), undefined);
});

test("a stalled job runs once more, and is then a dead letter", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    await topic.send(1);
    for (const _ of [1, 2]) {
      const doomed = await scenario.connect();
      const worker = await doomed.topic.work(queue.group, hang, { leaseMs: 500, retries: { lostLeases: 2 } });
      await scenario.until(() => worker.running === 1);
      doomed.process.die();
    }
    await scenario.until(async () => (await queue.describe()).dead === 1);
  }));

test("a queue is limited across its workers, paused, drained and deleted", async (t) => {
  const { quire, topic, queue, note, notedAfter } = await setUp(t);
  await queue.update({ limits: { rate: 1, ratePeriodMs: MINUTE_MS } });
  const workers = await Promise.all(
    [1, 2].map(() => topic.work(GROUP, (value) => note(value) && hang(), { concurrency: 5 })),
  );
  await topic.sendAll([1, 2, 3, 4, 5]);
  assert.deepEqual(await notedAfter("90 seconds"), [1, 2]);
  await queue.pause();
  await queue.update({ limits: { rate: 0, concurrency: 3 } });
  assert.deepEqual(await notedAfter("5 minutes"), []);
  await queue.resume();
  assert.deepEqual([await notedAfter("5 minutes"), await queue.drain()], [[3], 2]);
  for (const worker of workers) await worker.close({ timeoutMs: 0 });
  await topic.delete();
  assert.deepEqual(await quire.queues(), []);
});

test("schedules are replaced, listed and removed, and pile up only without overlap", async (t) => {
  const { cluster, quire, topic, note, notedAfter } = await setUp(t);
  for (const value of ["old", "cron"])
    await topic.schedule("cron", value, { cron: "1,2 1 * * *", timeZone: "Europe/Berlin" });
  await topic.schedule("every", "every", { everyMs: MINUTE_MS, overlap: "skip" });
  await cluster.clock.advance("5 minutes");
  for (const { name } of await quire.schedules()) await topic.unschedule(name);
  await topic.work(GROUP, note);
  assert.deepEqual((await notedAfter("5 minutes")).sort(), ["cron", "cron", "every"]);
});

test("a batch keeps the limit of each tenant, and gives each job its result, also for a parent", async (t) => {
  const { quire, topic, queue, note, notedAfter } = await setUp(t);
  const children = ["a", "a", "b"].map((tenant) => ({ topic, tenant, value: tenant }));
  const sent = await quire.sendFlow({ topic, group: GROUP, value: "parent", children });
  const resultOf = async (job: Job<unknown>): Promise<string> =>
    `${job.value}(${(await job.children()).map(({ result }) => result)})`;
  await topic.workBatches(GROUP, (values, jobs) => note(values.toSorted().join()) && jobs.map(resultOf), {
    tenantLimits: { concurrency: 1 },
  });
  assert.deepEqual(
    [await notedAfter("1 minute"), await queue.result(sent)],
    [["a,b", "a", "parent"], "parent(a(),a(),b())"],
  );
});

test("a failed or cancelled child fails its parent, holds it or is ignored", async (t) => {
  const { cluster, quire, topic, queue } = await setUp(t);
  const send = (child: { onFailure?: OnChildFailure; jobId?: string }) =>
    quire.sendFlow({ topic, group: GROUP, value: "parent", children: [{ topic, value: "child", ...child }] });
  const flows = await Promise.all([
    send({ onFailure: "ignore" }),
    send({ onFailure: "hold" }),
    send({}),
    send({ jobId: "unwanted" }),
  ]);
  await queue.cancel("unwanted");
  await topic.work(GROUP, async (value, job) =>
    value === "child" ? job.deadLetter("broken") : (await job.children())[0]?.error,
  );
  await cluster.clock.advance("1 minute");
  const trees = await Promise.all(flows.slice(1).map((flow) => queue.flow(flow)));
  assert.deepEqual(
    trees.map((tree) => `${tree?.state} ${tree?.children[0]?.state}`),
    ["blocked dead", "dead dead", "dead cancelled"],
  );
  assert.equal(await queue.result(flows[0]), "broken");
});

test("cancelling a parent leaves its children", async (t) => {
  const { quire, topic, queue, note, notedAfter } = await setUp(t);
  await queue.cancel(
    await quire.sendFlow({
      topic,
      group: GROUP,
      value: "parent",
      children: [{ topic, value: "child", delayMs: MINUTE_MS }],
    }),
  );
  await topic.work(GROUP, note);
  assert.deepEqual(await notedAfter("2 minutes"), ["child"]);
});
