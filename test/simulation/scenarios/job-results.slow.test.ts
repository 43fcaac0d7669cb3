import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterWithTopic } from "../../testing/support.ts";
import { GROUP, hang, MINUTE_MS, numbers, Scenario, SECOND_MS } from "./scenario.ts";

const keepFinished = { ms: 10 * MINUTE_MS };

test("waits in another process get their own results through a failover, and the next leader still has results and stack traces", () =>
  Scenario.run(
    async (scenario, { topic, queue }) => {
      await queue.create({ keepFinished, retries: { attempts: 1 } });
      const sent = await Promise.all(numbers(150).map((value) => topic.send(value, { jobId: `job-${value}` })));
      await topic.send(-1, { jobId: "bad", partition: 0 });
      const other = (await scenario.connect()).queue;
      const results = Promise.all(
        [...sent, ...numbers(150).map((value) => `job-${value}`)].map((job) => other.result(job)),
      );
      await scenario.sleep(SECOND_MS);
      await scenario.failOver();
      const expected = (value: number) => (value % 3 === 0 ? undefined : { twice: 2 * value });
      await topic.work(GROUP, (value) => (value < 0 ? assert.fail("negative") : expected(value)), { concurrency: 50 });

      assert.deepEqual(await results, [...numbers(150), ...numbers(150)].map(expected));
      await assert.rejects(other.result("bad"), { reason: "JOB_FAILED", message: /dead letter \(failed\): negative/ });
      await scenario.failOver();
      assert.deepEqual(await Promise.all(sent.map((job) => queue.result(job))), numbers(150).map(expected));
      assert.match((await queue.job("bad"))?.stack ?? "", /negative\n\s+at .*job-results/);
    },
    { partitions: 2 },
  ));

test("a wait ends when its job does, and not at the next poll", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    await topic.work(GROUP, (value) => (value === 0 ? hang() : scenario.sleep(SECOND_MS).then(() => value)), {
      keepFinished,
      concurrency: 2,
    });
    const [endless, quick, drained] = [
      await topic.send(0),
      await topic.send(1),
      await topic.send(2, { delayMs: MINUTE_MS }),
    ];
    const timedOut = assert.rejects(queue.result(endless, { timeoutMs: 3 * SECOND_MS }), { reason: "DEADLINE" });
    const discarded = assert.rejects(queue.result(drained, { timeoutMs: 3 * SECOND_MS }), {
      reason: "JOB_FAILED",
      message: /was discarded/,
    });

    assert.equal(await queue.result(quick, { timeoutMs: 1.5 * SECOND_MS }), 1);
    await scenario.sleep(0.2 * SECOND_MS);
    await queue.drain();
    await Promise.all([timedOut, discarded]);
  }));

test("a wait leaves a leader that is cut off from the other brokers", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    await topic.work(GROUP, (value) => value, { keepFinished });
    const result = queue.result(await topic.send(1, { delayMs: 8 * SECOND_MS }), { timeoutMs: 30 * SECOND_MS });
    await scenario.sleep(SECOND_MS);
    const cut = scenario.leader?.machine.name ?? "";
    for (const other of scenario.brokers.map(({ machine }) => machine.name).filter((name) => name !== cut)) {
      scenario.network.link(cut, other).block("all");
      scenario.network.link(other, cut).block("all");
    }
    assert.equal(await result, 1);
  }));

test("thousands of waits and results of many megabytes are divided into messages, and lists into pages", () =>
  Scenario.run(
    async (_scenario, { topic, queue }) => {
      await queue.create({ keepFinished });
      const lengthOf = (value: number): number => (value < 100 ? 65_000 : value % 50);
      const sent = await Promise.all(numbers(2_500).map((value) => topic.send(value, { partition: value % 2 })));
      const results = Promise.all(sent.map((job) => queue.result<string>(job)));
      await topic.work(GROUP, (value) => "x".repeat(lengthOf(value)), { concurrency: 1_000 });

      assert.deepEqual(
        (await results).map(({ length }) => length),
        numbers(2_500).map(lengthOf),
      );
      const listed = (await queue.jobs("finished", { limit: 3_000 })).map(({ valuePreview }) =>
        Number(String(valuePreview)),
      );
      assert.deepEqual(
        listed.sort((a, b) => a - b),
        numbers(2_500),
      );
    },
    { partitions: 2 },
  ));

test("a user who may list jobs gets the results of all leaders, and cannot change what is kept", async (t) => {
  const { cluster, quire: admin } = await clusterWithTopic(t, { settings: { "auth.mode": "optional" } });
  const login = { user: "viewer", password: "a long enough password" };
  const rule = { principal: "user:viewer", operation: "describe", resource: "group", name: "*" } as const;
  await admin.security.createUser(login.user, { password: login.password });
  await admin.security.changeRules({ add: [rule, { ...rule, operation: "read", resource: "topic" }] });
  const topic = admin.topic<number>("wide");
  await topic.create({ partitions: 3 });
  await topic.queue(GROUP).create({ keepFinished });
  await Promise.all(numbers(3).map((partition) => topic.send(partition, { partition, jobId: `j${partition}` })));
  const queue = (await cluster.connect(login)).topic("wide").queue(GROUP);
  const results = Promise.all(numbers(3).map((value) => queue.result(`j${value}`)));
  await topic.work(GROUP, (value) => value);

  assert.deepEqual(await results, numbers(3));
  assert.deepEqual(
    await Promise.all((await queue.jobs("finished")).map(async (job) => (await queue.job(job))?.outcome)),
    ["done", "done", "done"],
  );
  await assert.rejects(queue.update({ keepFinished: { bytes: 300_000 } }), { reason: "PERMISSION_DENIED" });
});
