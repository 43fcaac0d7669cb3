import assert from "node:assert/strict";
import { test } from "node:test";
import { GROUP, MINUTE_MS, numbers, Scenario } from "./scenario.ts";
import { readAll } from "./transaction-support.ts";

test("a transactional consumer commits output that a quota delays for longer than the usual timeout", () =>
  Scenario.run(async (scenario, { quire, topic }) => {
    await topic.sendAll(numbers(30));
    await quire.security.setQuota({ clientId: "limited", recordsInPerSecond: 2 });
    const limited = await scenario.connect({ clientId: "limited", batchBytes: 1_024 });
    const output = limited.quire.topic<number>("output");
    await output.create({ partitions: 1 });
    const headers = { filling: "x".repeat(1_024) };

    const consumer = await limited.topic.consume(GROUP, ({ value }, { tx }) => tx.send(output, value, { headers }), {
      transactional: true,
    });

    await scenario.until(() => consumer.assignment()[0]?.committed === 30, 2 * MINUTE_MS);
    assert.deepEqual(await readAll(output), numbers(30));
  }));

test("a transactional consumer commits output that a slow link delays for longer than the usual timeout", () =>
  Scenario.run(async (scenario, { quire, topic }) => {
    await topic.sendAll(numbers(30));
    const output = quire.topic<number>("output");
    await output.create({ partitions: 1 });
    const distant = await scenario.connect();
    for (const broker of scenario.brokers)
      scenario.network.link(distant.process.machine.name, broker.process?.machine.name ?? "").bytesPerMs = 250;
    const headers = { filling: "x".repeat(100_000) };

    const consumer = await distant.topic.consume(GROUP, ({ value }, { tx }) => tx.send(output, value, { headers }), {
      transactional: true,
    });

    await scenario.until(() => consumer.assignment()[0]?.committed === 30, 2 * MINUTE_MS);
    assert.deepEqual(await readAll(output), numbers(30));
  }));
