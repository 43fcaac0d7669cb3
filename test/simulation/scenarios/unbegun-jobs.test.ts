import assert from "node:assert/strict";
import { test } from "node:test";
import { z } from "zod";
import { silentLogger } from "../../../src/base/ports.ts";
import type { Job } from "../../../src/client/index.ts";
import { assertBetween, GROUP, hang, numbers, Scenario, SECOND_MS } from "./scenario.ts";

const schema = z.number();

test("jobs of a newer schema leave the rate to the others, use no attempt, and expire", () =>
  Scenario.run(async (scenario, { quire, topic, queue }) => {
    const newer = quire.topic(topic.name, { schema, version: 2 });
    await newer.send(-1, { expiresAt: new Date(scenario.nowMs + 7 * SECOND_MS) });
    await newer.sendAll([-2, -3, -4, -5]);
    await topic.sendAll(numbers(50));
    const old = await scenario.connect({ logger: { ...silentLogger } });
    let calls = 0;

    await old.quire
      .topic(topic.name, { schema })
      .work(GROUP, () => ++calls, { limits: { rate: 1, ratePeriodMs: SECOND_MS } });
    await scenario.sleep(14 * SECOND_MS);

    assertBetween(calls, 13, 15);
    assert.deepEqual(
      (await queue.jobs("retrying")).map(({ attempts }) => attempts),
      [0, 0, 0, 0],
    );
    assert.deepEqual(
      (await queue.jobs("dead")).map(({ deadReason }) => deadReason),
      ["expired"],
    );
  }));

test("a job that is being validated when its worker closes has used no attempt", () =>
  Scenario.run(async (scenario, { quire, topic, queue }) => {
    await topic.send(1);
    const worker = await quire.topic(topic.name, { schema: schema.refine(hang) }).work(GROUP, () => {});
    await scenario.until(() => worker.running === 1);

    await worker.close({ timeoutMs: 0 });

    assert.deepEqual(
      (await queue.jobs("waiting")).map(({ attempts }) => attempts),
      [0],
    );
  }));

test("a transactional worker that is fenced returns its jobs, and loses no lease", () =>
  Scenario.run(async (scenario, { quire, topic, queue }) => {
    const output = quire.topic<number>("output");
    await output.create({ partitions: 1 });
    const fenced = await scenario.connect({ producer: "service" });
    const own = fenced.quire.topic<number>(output.name);
    await own.send(0);
    await (await scenario.connect({ producer: "service" })).quire.topic<number>(output.name).send(0);
    await topic.sendAll(numbers(5));

    const handler = (value: number, { tx }: Job<number>): unknown => (value === 0 ? tx.send(own, value) : hang());
    const worker = await fenced.topic.work(GROUP, handler, { transactional: true, concurrency: 3, leaseMs: SECOND_MS });
    await assert.rejects(worker.done, { reason: "PRODUCER_FENCED" });
    await scenario.sleep(2 * SECOND_MS);

    const { waiting, totals } = await queue.describe();
    assert.deepEqual({ waiting, lostLeases: totals.lostLeases }, { waiting: 5, lostLeases: 0 });
  }));

for (const place of ["in the worker", "unread in its stream"]) {
  test(`jobs that expire or are cancelled while they wait ${place} during a block do not begin`, () =>
    Scenario.run(async (scenario, { topic, queue }) => {
      const blocked = await scenario.connect();
      const begun: number[] = [];
      const isFetched = place === "in the worker";
      let unblock = (): void => {};
      const handler = (value: number): unknown => {
        if (value >= 0) return undefined;
        begun.push(value);
        if (value !== -1) return undefined;
        blocked.process.pause();
        return new Promise<void>((resolve) => (unblock = resolve));
      };
      await blocked.topic.work(GROUP, handler, { concurrency: isFetched ? 1 : 10 });
      await scenario.sleep(SECOND_MS);
      const expiresAt = new Date(scenario.nowMs + 2 * SECOND_MS);
      // Quick jobs make the worker fetch in advance.
      if (isFetched) await queue.pause().then(() => topic.sendAll(numbers(1_500)));
      await topic.send(-1);
      const unwanted = await topic.send(-2);
      await topic.send(-3, { expiresAt });
      await topic.send(-4);
      await queue.resume();
      await scenario.until(
        async () =>
          begun.length > 0 && (await queue.jobs("running")).some(({ offset }) => offset === unwanted.offset + 2),
      );

      await queue.cancel(unwanted);
      await scenario.sleep(3 * SECOND_MS);
      blocked.process.resume();
      unblock();
      await scenario.sleep(SECOND_MS);

      const { cancelled, deadLettered, lostLeases } = (await queue.describe()).totals;
      assert.deepEqual(
        { begun, cancelled, deadLettered, lostLeases },
        { begun: [-1, -4], cancelled: 1, deadLettered: 1, lostLeases: 0 },
      );
    }));
}

test("a worker that is blocked again and again still begins its jobs", () =>
  Scenario.run(async (scenario, { topic }) => {
    const { topic: own, process } = await scenario.connect();
    let calls = 0;
    await own.work(GROUP, () => ++calls);
    await topic.sendAll(numbers(100), { job: () => ({ delayMs: SECOND_MS }) });

    for (let blocks = 0; blocks < 30; blocks++) {
      process.pause();
      await scenario.sleep(400);
      process.resume();
      await scenario.sleep(0.01);
    }

    assert.ok(calls >= 5, `${calls} calls`);
  }));
