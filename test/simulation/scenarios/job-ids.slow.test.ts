import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { NO_JOB_OPTIONS } from "../../../src/base/queues/job-options.ts";
import type { Queue, Topic, Transaction, WorkOptions } from "../../../src/client/index.ts";
import { Participant } from "../../../src/core/broker/transactions/participant/participant.ts";
import { assertBetween, DAY_MS, GROUP, hang, numbers, Scenario, type ScenarioClient, SECOND_MS } from "./scenario.ts";

const UNIQUE = { jobId: "a", unique: true };
const REPLACE = { jobId: "a", replace: true };

async function collect(topic: Topic<number>, group = GROUP, options: WorkOptions = {}): Promise<number[]> {
  const values: number[] = [];
  await topic.work(group, (value) => void values.push(value), options);
  return values;
}

async function unfinished(queue: Queue): Promise<number> {
  const { waiting, delayed, running, retrying, unreportedPartitions } = await queue.describe();
  return waiting + delayed + running + retrying + unreportedPartitions;
}

/** Returns the values that a new worker gets until its group is empty. */
async function runAll(scenario: Scenario, topic: Topic<number>, group = GROUP): Promise<number[]> {
  const values = await collect(topic, group);
  await scenario.sleep(SECOND_MS);
  await scenario.until(async () => (await unfinished(topic.queue(group))) === 0);
  return values;
}

/** Leaves a transaction open, by killing its client before the records are acknowledged. */
async function leaveOpen(scenario: Scenario, send: (tx: Transaction, client: ScenarioClient) => void): Promise<void> {
  const client = await scenario.connect();
  const end = (): number =>
    [...(scenario.leader?.replicas?.all() ?? [])].reduce((sum, { log }) => sum + log.endOffset, 0);
  const before = end();
  void client.quire.transaction((tx) => send(tx, client));
  while (end() === before) await scenario.sleep(0.05);
  client.process.die();
}

/** Returns a function that lets the markers reach their partitions. */
function holdMarkers({ mock }: TestContext): () => void {
  const { mark } = Participant.prototype;
  const { promise: released, resolve: release } = Promise.withResolvers<void>();
  mock.method(Participant.prototype, "mark", function (this: Participant, ...given: Parameters<typeof mark>) {
    return released.then(() => mark.apply(this, given));
  });
  return release;
}

test("a unique id is taken through a failover, and free once its job is cancelled, overdue or done", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    const sent = await Promise.all([0, 1].map((value) => topic.send(value, UNIQUE)));
    await queue.create({ onExpiry: "discard" });
    await scenario.failOver();
    sent.push(await topic.send(2, UNIQUE));
    assert.equal(await queue.cancel("a"), "waiting");
    sent.push(await topic.send(3, { ...UNIQUE, expiresAt: new Date(1) }), await topic.send(4, UNIQUE));
    const values = await collect(topic);
    for (const count of [1, 2]) {
      for (let leftMs = SECOND_MS; values.length < count && leftMs > 0; leftMs--) await scenario.sleep(1);
      // The result has reached the leader, where its step lingers.
      await scenario.sleep(15);
      sent.push(await topic.send(4 + count, UNIQUE));
    }
    await scenario.until(() => values.length === 3, SECOND_MS);
    assert.deepEqual(
      [values, sent.map(({ duplicateOf }) => duplicateOf ?? "new")],
      [
        [4, 5, 6],
        ["new", 0, 0, "new", "new", "new", "new"],
      ],
    );
  }));

test("a running job and a retried dead letter hold their unique id, but a cancelled one does not", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    await topic.work(GROUP, (_, job) => (job.attempt === 1 ? job.deadLetter("no") : hang()));
    await topic.send(0, UNIQUE);
    await scenario.sleep(4 * SECOND_MS);
    assert.equal(await queue.retryDead("all"), 1);
    await scenario.until(async () => (await queue.describe()).running);
    assert.equal((await topic.send(1, UNIQUE)).duplicateOf, 0);
    assert.equal(await queue.cancel("a"), "running");
    assert.equal((await topic.send(2, UNIQUE)).duplicateOf, undefined);
  }));

test("each group judges a unique id by its own jobs", () =>
  Scenario.run(async (scenario, { topic, quire }) => {
    await topic.queue("idle").create();
    const values = await collect(topic);
    for (const send of [
      () => topic.send(0, UNIQUE),
      () => topic.send(1, UNIQUE),
      () => quire.transaction((tx) => tx.send(topic, 2, UNIQUE)),
    ]) {
      await send();
      await scenario.sleep(SECOND_MS);
    }
    await scenario.failOver();
    assert.equal(await topic.queue("idle").reschedule("a", { delayMs: 10 }), true);
    assert.deepEqual([values, await runAll(scenario, topic, "idle")], [[0, 1, 2], [0]]);
  }));

test("a record that a filter skips holds no unique id, but replaces a job", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    await queue.create({ filter: { where: "kind = 'mail'" } });
    await Promise.all(
      ["sms", "mail", "mail"].map((kind, value) => topic.send(value, { ...UNIQUE, headers: { kind } })),
    );
    assert.equal((await topic.send(3, { ...UNIQUE, headers: { kind: "mail" } })).duplicateOf, 1);
    for (const kind of ["mail", "sms"]) await topic.send(4, { jobId: "b", replace: true, headers: { kind } });
    assert.deepEqual(await runAll(scenario, topic), [1]);
  }));

test("only the last debounced job runs, through a failover and in later groups", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    const send = (value: number) => topic.send(value, { jobId: "a", debounceMs: 8 * SECOND_MS });
    await Promise.all(numbers(300).map(send));
    const values = await collect(topic);
    await scenario.failOver();
    await send(300);
    const { delayed, waiting, totals } = await queue.describe();
    assert.deepEqual([delayed, waiting, totals.cancelled], [1, 0, 300]);
    await scenario.sleep(7_500);
    assert.equal(values.length, 0);
    await scenario.sleep(3 * SECOND_MS);
    assert.deepEqual([values, await runAll(scenario, topic, "late")], [[300], [300]]);
  }));

test("a running job is not stopped by its replacement, and is not retried after it", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    const ends: [number, boolean][] = [];
    await queue.create({ order: "key" });
    await topic.work(GROUP, async (value, { signal }) => {
      if (value === 0) await topic.send(1, { ...REPLACE, key: "k" }).then(() => scenario.failOver());
      ends.push([value, signal.aborted]);
      if (value === 0) throw new Error("failed");
    });
    await topic.send(0, { ...REPLACE, key: "k" });
    await scenario.until(async () => (await unfinished(queue)) === 0);
    assert.deepEqual(ends, [
      [0, false],
      [1, false],
    ]);
  }));

test("a job either runs or counts as replaced, however close the sends are", () =>
  Scenario.run(async (scenario, { topic, queue, quire }) => {
    const values = await collect(topic, GROUP, { concurrency: 50 });
    for (const value of numbers(60)) {
      await topic.send(value, { ...REPLACE, delayMs: value % 7 });
      await scenario.sleep(value % 5);
    }
    await quire.transaction((tx) => [60, 61].map((value) => tx.send(topic, value, REPLACE)));
    await scenario.until(async () => (await unfinished(queue)) === 0);
    const { done, cancelled } = (await queue.describe()).totals;
    assert.deepEqual([done, done + cancelled, values.includes(60), values.at(-1)], [values.length, 62, false, 61]);
  }));

test("a send waits for the open transaction with its id, whose abort frees ids and replaces nothing", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    await queue.create();
    await topic.send(0, REPLACE);
    await leaveOpen(scenario, (tx, other) => [
      tx.send(other.topic, 1, REPLACE),
      tx.send(other.topic, 2, { jobId: "b" }),
    ]);
    const sending = topic.send(3, { jobId: "b" });
    await scenario.sleep(100);
    await scenario.failOver();
    const { offset, duplicateOf } = await sending;
    assert.deepEqual([offset, duplicateOf, await runAll(scenario, topic)], [3, undefined, [0, 3]]);
  }));

for (const [outcome, expected] of [
  ["commit", [2, 1, 3]],
  ["abort", [2, 0, 1]],
] as const) {
  test(`a job waits in its key's order for the ${outcome} of a transaction that replaces it`, (t) =>
    Scenario.run(async (scenario, { topic, queue, quire }) => {
      await queue.create({ order: "key" });
      await topic.send(0, { ...REPLACE, key: "k" });
      await topic.send(1, { key: "k" });
      await topic.send(2, { key: "other" });
      const release = holdMarkers(t);
      if (outcome === "commit") await quire.transaction((tx) => tx.send(topic, 3, { ...REPLACE, key: "k" }));
      else await leaveOpen(scenario, (tx, other) => tx.send(other.topic, 3, { ...REPLACE, key: "k" }));
      await scenario.sleep(100);
      const values = await collect(topic);
      await scenario.sleep(500);
      assert.deepEqual(values, [2]);
      release();
      await scenario.until(async () => (await unfinished(queue)) === 0);
      assert.deepEqual(values, expected);
    }));
}

test("transactions that want the same ids seldom wait for a timeout, and each id runs once", () =>
  Scenario.run(
    async (scenario, { topic }) => {
      const clients = await Promise.all(numbers(3).map(() => scenario.connect()));
      let slowRounds = 0;
      for (const round of numbers(10)) {
        const beginMs = scenario.nowMs;
        const ids = numbers(8).map((at) => 8 * round + at);
        const results = await Promise.all(
          clients.map(({ quire }) =>
            quire.transaction((tx) => ids.map((id) => tx.send(topic, id, { jobId: `${id}` }))),
          ),
        );
        assert.deepEqual(
          results.map(({ records }) => records.filter(({ duplicateOf }) => duplicateOf !== undefined).length).sort(),
          [0, 8, 8],
        );
        if (scenario.nowMs - beginMs >= SECOND_MS) slowRounds += 1;
      }
      assertBetween(slowRounds, 0, 2);
      assert.notEqual((await topic.send(0, { jobId: "0" })).duplicateOf, undefined);
      assert.deepEqual(
        (await runAll(scenario, topic)).sort((a, b) => a - b),
        numbers(80),
      );
    },
    { partitions: 3 },
  ));

test("a taken id fails only its own flow among transactions that share a commit", () =>
  Scenario.run(async (scenario, { topic, quire }) => {
    await topic.send(0, { jobId: "a" });
    const outcomes = ["b", "a", "b", "c"].map((jobId, at) => {
      const job = { ...NO_JOB_OPTIONS, jobId, flow: { flowId: `f${at}`, node: 0, group: GROUP, children: [] } };
      return quire
        .transaction((tx) => tx.add(topic.name, { ...topic.prepare(at + 1, {}), job }))
        .then(
          () => "sent",
          ({ reason, details }) => `${reason} ${details.jobId}`,
        );
    });
    const [first, ...others] = await Promise.all(outcomes);
    assert.deepEqual(
      [[first, others[1]].sort(), others[0], others[2]],
      [["JOB_ALREADY_EXISTS b", "sent"], "JOB_ALREADY_EXISTS a", "sent"],
    );
    assert.equal((await runAll(scenario, topic)).length, 3);
  }));

test("a rescheduled job runs once at its new time, in its group only and through a failover", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    await Promise.all([queue.create({ order: "key" }), topic.queue("other").create()]);
    const [due] = await Promise.all(
      [0, 0, DAY_MS, DAY_MS].map((delayMs, value) => topic.send(value, { key: "k", jobId: `${value}`, delayMs })),
    );
    assert.ok(due && (await queue.describe()).delayed === 2);
    const deliverAt = new Date(scenario.nowMs + 8 * SECOND_MS);
    assert.deepEqual(
      [
        await queue.reschedule(due, { deliverAt }),
        await queue.promote("2"),
        await queue.promote("1"),
        await queue.promote("x"),
      ],
      [true, true, true, false],
    );
    const { delayed, waiting, retrying } = await queue.describe();
    assert.deepEqual(
      [delayed, waiting, retrying, (await queue.jobs("delayed")).map(({ offset }) => offset)],
      [2, 2, 0, [0, 3]],
    );
    await scenario.failOver();
    const [values, others] = [await collect(topic), await collect(topic, "other")];
    await scenario.sleep(SECOND_MS);
    for (const delayMs of [300, 900, 600]) await queue.reschedule("3", { delayMs });
    await scenario.until(() => values.length === 4);
    assertBetween(scenario.nowMs - deliverAt.getTime(), 0, 300);
    assert.deepEqual([values, others, await queue.promote("0")], [[1, 2, 3, 0], [0, 1], false]);
    await assert.rejects(queue.reschedule("0", {} as never), /set delayMs or deliverAt/);
    await assert.rejects(queue.reschedule("0", { deliverAt: new Date(scenario.nowMs + 400 * DAY_MS) }), /366 days/);
  }));

test("the retries of a job hold under a new leader and after its dead letter is retried", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    const runs: number[] = [];
    await queue.create({ retries: { attempts: 1, delayMsMin: DAY_MS, delayMsMax: DAY_MS } });
    await Promise.all([topic.send(0), topic.send(1, { retries: { attempts: 4, delayMsMax: 100 } })]);
    await topic.work(GROUP, async (value, { attempt }) => {
      runs.push(value);
      if (value === 1 && attempt === 2) await scenario.sleep(500).then(() => scenario.failOver());
      throw new Error("failed");
    });
    for (const round of [1, 2]) {
      await scenario.until(async () => (await queue.describe()).totals.deadLettered === 2 * round);
      assert.deepEqual(
        [0, 1].map((value) => runs.filter((run) => run === value).length),
        [round, 4 * round],
      );
      await queue.retryDead("all");
    }
  }));

test("a job of an open transaction that aborts is not rescheduled", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    await queue.create({ keepFinished: { ms: DAY_MS } });
    await topic.send(0, { jobId: "other" });
    await leaveOpen(scenario, (tx, other) => tx.send(other.topic, 1, { jobId: "a" }));
    await topic.send(2);
    const answers = Promise.all(
      ["a", { partition: 0, offset: 1 }].map((job) => queue.reschedule(job, { delayMs: DAY_MS })),
    );
    assert.equal(await queue.cancel("other"), "waiting");
    assert.deepEqual(await answers, [false, false]);
    assert.deepEqual(
      [await runAll(scenario, topic), (await queue.describe()).totals.cancelled, await queue.job("a")],
      [[2], 1, undefined],
    );
  }));

test("a job is cancelled at once while its transaction is open, and the abort leaves no job and no id behind", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    await queue.create();
    await topic.send(0, { jobId: "other" });
    await leaveOpen(scenario, (tx, other) => {
      for (const jobId of ["a", "b", "c"]) tx.send(other.topic, 1, { jobId });
    });
    await topic.send(2);
    assert.deepEqual(
      [await queue.cancel("a"), await queue.cancel({ partition: 0, offset: 2 })],
      ["waiting", "waiting"],
    );
    await topic.send(3, { jobId: "a" });
    assert.deepEqual(await runAll(scenario, topic), [0, 2, 3]);
  }));

test("an id leads to the job of a transaction as soon as its commit is confirmed", () =>
  Scenario.run(async (scenario, { quire, topic, queue }) => {
    await queue.create();
    for (const value of numbers(12)) {
      const options = { jobId: `${value}`, replace: true, delayMs: DAY_MS };
      if (value % 4 < 2) await topic.send(-1, options);
      await quire.transaction((tx) => tx.send(topic, value, options));
      if (value % 2 === 0) assert.equal(await queue.cancel(options.jobId), "waiting");
      else assert.equal(await queue.reschedule(options.jobId, { delayMs: 0 }), true);
    }
    assert.deepEqual(await runAll(scenario, topic), [1, 3, 5, 7, 9, 11]);
  }));
