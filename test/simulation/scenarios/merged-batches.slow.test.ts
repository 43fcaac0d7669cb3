import assert from "node:assert/strict";
import { test } from "node:test";
import { QuireError } from "../../../src/base/errors.ts";
import { MIB } from "../../../src/base/limits.ts";
import { IdMode } from "../../../src/base/queues/job-options.ts";
import { EntryKind } from "../../../src/base/records/entry-kind.ts";
import type { ProduceResult } from "../../../src/core/broker/data-plane-port.ts";
import { activeProducers } from "../../../src/core/broker/transactions/participant/active-producers.ts";
import { batchOf, headerOf } from "../../support/batches.ts";
import { atLeader } from "./merged-batches.ts";
import { GROUP, numbers, Scenario, type ScenarioClient, SECOND_MS } from "./scenario.ts";
import { openSend, readValues, recordOf } from "./send-client.ts";

const outcomeOf = ({ baseOffset, duplicates = [] }: ProduceResult): string =>
  [baseOffset, ...duplicates.map(({ originalOffset }) => originalOffset)].join(" repeats ");

async function work(scenario: Scenario, { topic }: ScenarioClient): Promise<number[]> {
  const values: number[] = [];
  await topic.work(GROUP, (value) => void values.push(value), { concurrency: 1 });
  await scenario.sleep(2 * SECOND_MS);
  return values;
}

test("jobs, plain records and Kafka's share an entry, and keep their options and producers through a failover", () =>
  Scenario.run(async (scenario, client) => {
    const kinds = [
      undefined,
      { delayMs: 15 * SECOND_MS },
      "kafka",
      { jobId: "a" },
      undefined,
      { jobId: "a" },
      { priority: 9 },
    ] as const;
    for (const isRetry of [false, true]) {
      if (isRetry) await scenario.failOver();
      const { replica, send, partCounts } = await atLeader(scenario, client);
      const results = await Promise.all(kinds.map((how, value) => send(value, how)));
      assert.deepEqual(results.map(outcomeOf), ["0", "1", "2", "3", "4", "5 repeats 3", "6"]);
      assert.ok((await partCounts()).length <= 2);
      const [producer] = await activeProducers(replica, { producerId: 102, readBytesMax: MIB });
      assert.deepEqual([producer?.producerEpoch, producer?.lastSequence], [3, 40]);
    }
    const values = await work(scenario, client);
    assert.deepEqual(values, [6, 0, 2, 3, 4]);
    await scenario.until(() => values.includes(1));
  }));

test("job ids find their waiting namesakes, also if another entry overtakes these", () =>
  Scenario.run(async (scenario, client) => {
    const { replica, send } = await atLeader(scenario, client);
    const replacing = { jobId: "r", idMode: IdMode.replace };
    const sends = [send(0), send(1, { jobId: "a" }), send(2, replacing), send(3, { jobId: "a" })];
    const scheduled = batchOf(["9"]);
    replica.propose({ kind: EntryKind.records, batch: headerOf(scheduled), body: scheduled.body }, () => {});
    const results = await Promise.all([...sends, send(4, replacing), send(5, { jobId: "a" })]);
    assert.deepEqual(results.slice(1).map(outcomeOf), ["2", "3", "4 repeats 2", "5", "6 repeats 2"]);
    assert.deepEqual((await work(scenario, client)).sort(), [0, 1, 4, 9]);
  }));

test("no job is the duplicate of one whose proposal may still be refused", (t) =>
  Scenario.run(async (scenario, client) => {
    const { replica, send } = await atLeader(scenario, client);
    const { mock } = t.mock.method(replica, "propose", () => {});
    const original = send(0, { jobId: "a" });
    await scenario.until(() => mock.callCount());
    mock.restore();
    await assert.rejects(send(1, { jobId: "a" }), { reason: "NOT_READY" });
    mock.calls[0]?.arguments[1]?.(new QuireError("NOT_READY", "the leader is changing"));
    await assert.rejects(original);
    assert.equal(outcomeOf(await send(1, { jobId: "a" })), "0");
  }));

test("the jobs that the writers of several brokers send share entries", () =>
  Scenario.run(async (scenario, client) => {
    const { partCounts } = await atLeader(scenario, client);
    const streams = scenario.brokers.map((broker) => openSend(scenario, broker));
    for (const value of numbers(150)) {
      streams[value % 3]?.send({ records: [{ ...recordOf(value), job: { jobId: `${value}`, priority: 1 } }] });
      await scenario.sleep(0.3);
    }
    await Promise.all(streams.map((stream) => stream.close()));
    assert.ok((await partCounts()).some((count) => count > 1));
    assert.deepEqual(
      (await readValues(client, 1)).flat().sort((a, b) => a - b),
      numbers(150),
    );
  }));
