import assert from "node:assert/strict";
import { test } from "node:test";
import { bytes, type JobHandler, type Topic, type Transaction } from "../../../src/client/index.ts";
import { GROUP, hang, numbers, Scenario, SECOND_MS } from "./scenario.ts";
import { readAll } from "./transaction-support.ts";

test("a transaction writes to several topics, and returns the positions", () =>
  Scenario.run(async (_scenario, { quire, topic }) => {
    const other = quire.topic<number>("other");
    await other.create({ partitions: 3 });
    const { value, records } = await quire.transaction(async (tx) => {
      tx.send(topic, 1);
      await Promise.resolve();
      tx.send(other, 2, { partition: 2 });
      tx.send(topic, 3);
      return "done";
    });
    assert.equal(value, "done");
    assert.deepEqual(
      records.map(({ partition, offset }) => `${partition}@${offset}`),
      ["0@0", "2@0", "0@1"],
    );
    assert.deepEqual([await readAll(topic), await readAll(other)], [[1, 3], [2]]);
    assert.deepEqual(
      (await quire.topics()).map(({ name }) => name),
      ["jobs", "other"],
    );
  }));

test("a function that throws, hangs or nests a transaction writes nothing, and its tx ends with it", () =>
  Scenario.run(async (_scenario, { quire, topic }) => {
    let kept: Transaction | undefined;
    const failing = (after: () => unknown, timeoutMs = 1_000) =>
      quire.transaction(
        async (tx) => {
          kept = tx;
          tx.send(topic, 1);
          await topic.describe();
          await after();
        },
        { timeoutMs },
      );
    await assert.rejects(
      failing(() => assert.fail("no")),
      /no/,
    );
    await assert.rejects(failing(hang), { reason: "TRANSACTION_ABORTED", message: /1000 ms \(timeoutMs\)/ });
    await assert.rejects(
      failing(() => quire.transaction(() => {})),
      { reason: "INVALID_TRANSACTION", message: /inside another/ },
    );
    assert.throws(() => kept?.send(topic, 2), { reason: "INVALID_TRANSACTION", message: /has ended/ });
    assert.deepEqual(await readAll(topic, "uncommitted"), []);
  }));

test("a transaction that fails does not take along those that are committed at the same time", () =>
  Scenario.run(async (_scenario, { quire, topic }) => {
    const missing = quire.topic<number>("missing");
    const send = (value: number, second: Topic<number>, partition = 0) =>
      quire.transaction((tx) => {
        tx.send(topic, value);
        tx.send(second, value, { partition });
      });
    const outcomes = await Promise.allSettled([send(1, topic), send(2, missing), send(3, topic, 7), send(4, topic)]);
    assert.deepEqual(
      outcomes.map((outcome) => (outcome.status === "rejected" ? outcome.reason.reason : "committed")),
      ["committed", "TOPIC_NOT_FOUND", "PARTITION_NOT_FOUND", "committed"],
    );
    assert.deepEqual(await readAll(topic), [1, 1, 4, 4]);
  }));

test("a transactional consumer commits its output with its progress, and discards that of failed attempts", () =>
  Scenario.run(async (scenario, { quire, topic }) => {
    const doubled = quire.topic<number>("doubled");
    const dead = quire.topic<number>("dead");
    await Promise.all([doubled.create(), dead.create(), topic.sendAll(numbers(10))]);
    const consumer = await topic.consume(
      GROUP,
      ({ value }, { tx, attempt }) => {
        tx.send(doubled, 2 * value);
        assert.ok(value !== 7 && (value !== 3 || attempt > 1));
      },
      { transactional: true, onFailure: { deadLetter: "dead" } },
    );
    await scenario.until(() => consumer.assignment()[0]?.committed === 10);
    assert.deepEqual([await readAll(doubled), await readAll(dead)], [[0, 2, 4, 6, 8, 10, 12, 16, 18], [7]]);
    assert.equal((await quire.groups().describe(GROUP)).partitions[0]?.lag, 0);
  }));

test("a transactional worker finishes a job with its output", () =>
  Scenario.run(async (scenario, { quire, topic, queue }) => {
    const doubled = quire.topic<number>("doubled");
    await doubled.create();
    await topic.sendAll(numbers(100));
    const worker = await topic.work(
      GROUP,
      (value, { tx, attempt }) => {
        tx.send(doubled, 2 * value);
        assert.ok(value % 10 > 0 || attempt > 1);
      },
      { transactional: true },
    );
    await scenario.until(async () => (await queue.describe()).totals.done === 100);
    await worker.close();
    assert.deepEqual(
      (await readAll(doubled)).sort((a, b) => a - b),
      numbers(100).map((value) => 2 * value),
    );
    assert.deepEqual(worker.results, { accepted: 110, late: 0, lost: 0, unknown: 0 });
  }));

test("tx.send refuses what a transaction cannot keep, and copies what the program may change", () =>
  Scenario.run(async (_scenario, { quire, topic }) => {
    const raw = quire.topic("jobs", { serializer: bytes });
    const megabyte = Buffer.alloc(1_000_000);
    const tooMuch = (tx: Transaction): void => numbers(68).forEach(() => tx.send(raw, megabyte));
    await assert.rejects(quire.transaction(tooMuch), {
      reason: "TRANSACTION_TOO_LARGE",
      message: /the limit is 67108864/,
    });
    await quire.transaction((tx) => {
      assert.throws(() => tx.send(raw, Buffer.alloc(2_000_000)), { reason: "RECORD_TOO_LARGE" });
      assert.throws(() => tx.send("jobs" as never, 1), { reason: "INVALID_SETTING", message: /quire\.topic/ });
      const reused = Buffer.from("5");
      tx.send(raw, reused);
      reused.write("6");
    });
    assert.deepEqual(await readAll(topic, "uncommitted"), [5]);
    await assert.rejects(
      topic.consume(GROUP, () => {}, { transactional: true, commit: "manual" }),
      { reason: "INVALID_SETTING" },
    );
  }));

test("a transaction is committed once although a broker dies during its commit, and close waits for it", () =>
  Scenario.run(
    async (scenario, { quire, topic }) => {
      const send = (value: number) =>
        quire.transaction((tx) => numbers(3).forEach((partition) => tx.send(topic, value, { partition })));
      await send(0);
      for (const value of numbers(12).slice(1)) {
        const sent = send(value);
        await scenario.sleep(value / 2);
        const broker = scenario.brokers[value % 3];
        broker?.process?.die();
        await sent;
        broker?.start();
        await scenario.sleep(3 * SECOND_MS);
      }
      const last = send(12);
      await scenario.sleep(0);
      await Promise.all([last, quire.close()]);
      const values = await readAll((await scenario.connect()).topic);
      assert.deepEqual(
        values.sort((a, b) => a - b),
        numbers(39).map((at) => Math.floor(at / 3)),
      );
    },
    { partitions: 3 },
  ));

test("a record that can never be written ends a transactional consumer, and fails a job", () =>
  Scenario.run(async (scenario, { quire, topic, queue }) => {
    const missing = quire.topic<number>("missing");
    await topic.send(1);
    const consumer = await topic.consume("consumers", ({ value }, { tx }) => tx.send(missing, value), {
      transactional: true,
    });
    await assert.rejects(consumer.done, { reason: "TOPIC_NOT_FOUND" });
    assert.equal((await quire.groups().describe("consumers")).partitions[0]?.lag, 1);
    await topic.work(GROUP, (value, { tx }) => tx.send(missing, value), {
      transactional: true,
      retries: { attempts: 1 },
    });
    await scenario.until(async () => (await queue.describe()).totals.deadLettered === 1);
    assert.match((await queue.jobs("dead"))[0]?.error ?? "", /no topic "missing"/);
  }));

test("close waits for a transaction whose function still runs, and refuses later ones", () =>
  Scenario.run(async (scenario, { quire, topic }) => {
    const running = quire.transaction(async (tx) => {
      await scenario.sleep(SECOND_MS);
      tx.send(topic, 1);
    });
    const closed = quire.close();
    await assert.rejects(
      quire.transaction((tx) => tx.send(topic, 2)),
      { reason: "CANCELLED" },
    );
    await Promise.all([running, closed]);
    assert.deepEqual(await readAll((await scenario.connect()).topic), [1]);
  }));

test("a transactional handler cannot begin a transaction, and a cancelled job sends nothing", () =>
  Scenario.run(async (scenario, { quire, topic, queue }) => {
    const output = quire.topic<number>("output");
    await Promise.all([output.create(), topic.send(1, { jobId: "a" })]);
    const nesting = () => quire.transaction((tx) => tx.send(output, 1));
    const consumer = await topic.consume("consumers", nesting, { transactional: true });
    await assert.rejects(consumer.done, /transactional handler/);
    const cancelling: JobHandler<number> = async (value, { tx }) => {
      // @ts-expect-error: the value must have the type of the topic.
      assert.throws(() => tx.send(output, undefined, { partition: 0, unknown: 1 } as object));
      tx.send(output, value);
      await queue.cancel("a");
      await scenario.sleep(SECOND_MS);
    };
    await topic.work(GROUP, cancelling, { transactional: true });
    await scenario.until(async () => (await queue.describe()).totals.cancelled === 1);
    assert.deepEqual(await readAll(output, "uncommitted"), []);
  }));

test("a job whose records a closing worker has discarded is lost, and runs again", () =>
  Scenario.run(async (scenario, { quire, topic, queue }) => {
    const output = quire.topic<number>("output");
    await Promise.all([output.create(), topic.send(1)]);
    let settled: Promise<string> | undefined;
    const slow: JobHandler<number> = async (value, job) => {
      job.tx.send(output, value);
      settled = job.settled;
      await scenario.sleep(SECOND_MS);
    };
    const worker = await topic.work(GROUP, slow, { transactional: true });
    await scenario.until(() => worker.running === 1);
    await worker.close({ timeoutMs: 0 });
    assert.equal(await settled, "lost");
    assert.deepEqual(worker.results, { accepted: 0, late: 0, lost: 1, unknown: 0 });

    await topic.work(GROUP, slow, { transactional: true });
    await scenario.until(async () => (await queue.describe()).totals.done === 1);
    assert.deepEqual(await readAll(output, "uncommitted"), [1]);
  }));
