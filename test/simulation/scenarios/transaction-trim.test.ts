import assert from "node:assert/strict";
import { test } from "node:test";
import { callUnary } from "../../../src/wire/call.ts";
import { produceService, transactionService } from "../../../src/wire/services.ts";
import { GROUP, Scenario, SECOND_MS } from "./scenario.ts";

test("a trim that stops at an open transaction discards no job from there on", () =>
  Scenario.run(async (scenario, { topic, queue, process }) => {
    await queue.create();
    await topic.send(0);
    const channel = scenario.network.portsOf(process).dial(scenario.leader?.address ?? "", {});
    await channel.ready(process.clock.wallMs() + SECOND_MS);
    const { producerId } = await callUnary(channel, transactionService.RegisterProducer, {});
    const batch = {
      topic: topic.name,
      partition: 0,
      records: [{ value: Buffer.from("1") }],
      producerId,
      transactional: true,
    };
    const { participant } = await callUnary(channel, produceService.Append, batch);
    await topic.send(2);

    await topic.trim(0, 3);
    await callUnary(channel, transactionService.EndTransaction, {
      producerId,
      commit: true,
      participants: [participant],
    });

    const jobs: number[] = [];
    await topic.work(GROUP, (value) => void jobs.push(value));
    await scenario.until(() => jobs.length === 2, 5 * SECOND_MS);
    assert.deepEqual(jobs, [1, 2]);
  }));

test("a trim right after a commit deletes the records of that transaction", () =>
  Scenario.run(async (_, { quire, topic }) => {
    await quire.transaction((tx) => void tx.send(topic, 0));
    assert.equal(await topic.trim(0, 1), 1);
  }));
