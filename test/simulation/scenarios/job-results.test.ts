import assert from "node:assert/strict";
import { test } from "node:test";
import { GROUP, hang, MINUTE_MS, numbers, Scenario, SECOND_MS } from "./scenario.js";

const keepFinished = { ms: 10 * MINUTE_MS };

test("waits in another process get their own results through a failover, and the next leader still has results and stack traces", () =>
  Scenario.run(
    async (scenario, { topic, queue }) => {
      await queue.create({ keepFinished, retries: { attempts: 1 } });
      const sent = await Promise.all(numbers(150).map((value) => topic.send(value, { jobId: `job-${value}` })));
      await topic.send(-1, { jobId: "bad", partition: 0 });
      const other = (await scenario.connect()).queue;
      const results = Promise.all([...sent, ...numbers(150).map((value) => `job-${value}`)].map((job) => other.result(job)));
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
    await topic.work(GROUP, (value) => (value === 0 ? hang() : scenario.sleep(SECOND_MS).then(() => value)), { keepFinished, concurrency: 2 });
    const [endless, quick, drained] = [await topic.send(0), await topic.send(1), await topic.send(2, { delayMs: MINUTE_MS })];
    const timedOut = assert.rejects(queue.result(endless, { timeoutMs: 3 * SECOND_MS }), { reason: "DEADLINE" });
    const discarded = assert.rejects(queue.result(drained, { timeoutMs: 3 * SECOND_MS }), { reason: "JOB_FAILED", message: /was discarded/ });

    assert.equal(await queue.result(quick, { timeoutMs: 1.5 * SECOND_MS }), 1);
    await scenario.sleep(0.2 * SECOND_MS);
    await queue.drain();
    await Promise.all([timedOut, discarded]);
  }));
