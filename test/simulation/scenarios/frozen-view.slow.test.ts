/** A broker whose disk cannot store the metadata misses new partitions, and so would its clients. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { callUnary } from "../../../src/wire/call.ts";
import { queueService } from "../../../src/wire/services.ts";
import type { SimBroker } from "../run/sim-broker.ts";
import { ConsumeProgram } from "./consume-program.ts";
import { FollowProgram } from "./follow-program.ts";
import { GROUP, Scenario, type ScenarioClient, SECOND_MS } from "./scenario.ts";
import { StreamWorker } from "./stream-worker.ts";

const FOR_EVER_MS = 3_600_000;
const FAULTS = {
  fails: ({ disk }: SimBroker) => disk.failWrites("EIO", FOR_EVER_MS),
  hangs: ({ disk }: SimBroker) => disk.hang(FOR_EVER_MS),
};

const idleBrokerOf = ({ brokers, controller, leader }: Scenario): SimBroker =>
  brokers.find((broker) => broker !== controller && broker !== leader) ?? assert.fail();

/** Each starts a client at a broker, and returns a function that lists the values that it has got. */
const CLIENTS: Record<string, (scenario: Scenario, at: SimBroker, own: ScenarioClient) => Promise<() => unknown[]>> = {
  async "a reader"(scenario, at) {
    const { topic } = await scenario.connect({ brokers: [at.address] });
    const values: number[] = [];
    void (async () => {
      for await (const { value } of topic.read({ from: "earliest" })) if (values.push(value) === 2) break;
    })();
    return () => values;
  },
  async "a Follow stream"(scenario, at) {
    const program = new FollowProgram(scenario, at);
    return () => program.values;
  },
  async "a Consume stream"(scenario, at) {
    const program = new ConsumeProgram(scenario, at);
    return () => program.values;
  },
  async "a StreamJobs stream"(scenario, at, own) {
    await own.queue.create();
    const worker = new StreamWorker(scenario, own, at, { maxJobs: 1, workerId: GROUP });
    return () => worker.values;
  },
};

for (const [fault, inject] of Object.entries(FAULTS)) {
  for (const [name, start] of Object.entries(CLIENTS)) {
    test(`${name} at a broker whose disk ${fault} gets the records of a new partition`, () =>
      Scenario.run(async (scenario, client) => {
        const sick = idleBrokerOf(scenario);
        const values = await start(scenario, sick, client);
        await scenario.sleep(SECOND_MS);
        await client.topic.send(1);
        await scenario.until(() => values().length === 1);
        await scenario.sleep(SECOND_MS);

        inject(sick);
        await client.topic.update({ partitions: 2 });
        await client.topic.send(2, { partition: 1 });

        await scenario.until(() => values().length === 2, 20 * SECOND_MS);
        assert.deepEqual(values(), [1, 2]);
      }));
  }
}

test("a broker whose disk fails sends a Take to another broker", () =>
  Scenario.run(async (scenario, { topic, queue, process }) => {
    await queue.create();
    const sick = idleBrokerOf(scenario);
    FAULTS.fails(sick);
    await topic.update({ partitions: 2 });
    await scenario.sleep(5 * SECOND_MS);

    const channel = scenario.network.portsOf(process).dial(sick.address, {});
    const taken = callUnary(channel, queueService.Take, { topic: topic.name, group: GROUP }, {});

    await assert.rejects(taken, { reason: "SHUTTING_DOWN", message: /fails to write; connect to another broker/ });
  }));
