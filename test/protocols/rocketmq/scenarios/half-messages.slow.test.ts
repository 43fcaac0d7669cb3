import assert from "node:assert/strict";
import { test } from "node:test";
import { findState } from "../../../../src/core/broker/partition/partition-state.ts";
import { HalfState } from "../../../../src/protocols/rocketmq/state/half-state.ts";
import { clientChannelOptions } from "../../../../src/wire/channel-options.ts";
import type { SimBroker } from "../../../simulation/run/sim-broker.ts";
import { atEveryStep, STEP_FAULTS } from "../../../simulation/scenarios/every-step.ts";
import { MINUTE_MS, Scenario, type ScenarioClient, SECOND_MS } from "../../../simulation/scenarios/scenario.ts";
import { halfProducer, sortedValues } from "../support/half-producer.ts";
import { RawClient } from "../support/raw-client.ts";

const listeners = ["rocketmq"] as const;
const checkedAfter = (seconds: number) => ({ orphanedTransactionRecoveryDuration: { seconds } });

function producerAt({ network }: Scenario, { process, topic }: ScenarioClient, { machine }: SimBroker) {
  const channel = network.portsOf(process).dial(`${machine.name}:8081`, clientChannelOptions);
  return halfProducer(new RawClient(channel, process.clock, { clientId: machine.name }), topic.name);
}

const statesOf = (brokers: readonly SimBroker[]): HalfState[] =>
  brokers.flatMap(({ replicas }) =>
    [...(replicas?.all() ?? [])].flatMap((replica) => findState(replica, HalfState) ?? []),
  );

for (const fault of STEP_FAULTS) {
  test(`half messages are delivered once or never after "${fault.action}" of the ${fault.victim} at any step`, () =>
    atEveryStep(
      { ...fault, stride: 83, listeners },
      async ({ scenario, client, accepting, coordinator, underFault }) => {
        const [sender, survivor] = [producerAt(scenario, client, accepting), producerAt(scenario, client, coordinator)];
        const checks = await survivor.listen();
        const resolutionOf = (value: number) => (value === 2 ? "ROLLBACK" : "COMMIT");
        // Like the official clients, it repeats a send but no decision. Message 3 is an orphan.
        const transact = async (value: number): Promise<void> => {
          let id = await sender.send(value, checkedAfter(1)).catch(() => "");
          while (id === "")
            id = await survivor.send(value, checkedAfter(1)).catch(() => scenario.sleep(100).then(() => ""));
          if (value !== 3)
            assert.doesNotMatch(await sender.end(id, resolutionOf(value)).catch(() => ""), /INVALID|BAD_REQUEST/);
        };
        let answered = 0;
        const isSettled = async (brokers: readonly SimBroker[]): Promise<boolean> => {
          for (const { transactionId, message } of checks().slice(answered)) {
            answered += 1;
            await survivor.end(transactionId, resolutionOf(Number(message?.body))).catch(() => "");
          }
          return (
            statesOf(brokers).filter(({ messages, outcomes }) => messages.size === 0 && outcomes.size === 3).length ===
            brokers.length
          );
        };
        await underFault(async () => {
          await Promise.all([1, 2, 3].map(transact));
          await scenario.until(() => isSettled([coordinator]), 3 * MINUTE_MS);
        });
        await scenario.until(() => isSettled(scenario.brokers));
        assert.deepEqual(await sortedValues(client.topic), [1, 3]);
      },
    ));
}

test("a commit succeeds and appends one record if the leader dies at any of its steps", () =>
  atEveryStep(
    { action: "kill", victim: "leader", stride: 2, repairAfterMs: "never", listeners },
    async ({ scenario, client, accepting, underFault }) => {
      const producer = producerAt(scenario, client, accepting);
      const id = await producer.send(1);
      assert.equal(await underFault(() => producer.end(id, "COMMIT")), "OK");
      assert.deepEqual(await sortedValues(client.topic), [1]);
    },
  ));

test("a half message outlives its segment and a restart of all brokers, and the next leader checks it unasked", () =>
  Scenario.run(
    async (scenario, client) => {
      const [broker] = scenario.brokers as [SimBroker];
      const id = await producerAt(scenario, client, broker).send(1, checkedAfter(150));
      await client.topic.send(2);
      await scenario.sleep(70 * SECOND_MS);
      await client.topic.send(3);
      await client.topic.trim(0, 2);
      await scenario.until(() =>
        scenario.brokers.every(({ replicas }) => [...(replicas?.all() ?? [])].some(({ log }) => log.startOffset > 0)),
      );
      for (const each of scenario.brokers) each.process?.die();
      await scenario.sleep(SECOND_MS);
      for (const each of scenario.brokers) each.start();
      await scenario.sleep(10 * SECOND_MS);
      const producer = producerAt(scenario, client, broker);
      const checks = await producer.listen();
      await scenario.until(() => checks()[0]?.transactionId === id, 2 * MINUTE_MS);
      assert.equal(await producer.end(id, "COMMIT"), "OK");
      assert.deepEqual(await sortedValues(client.topic), [1]);
    },
    { settings: { segmentAgeMs: MINUTE_MS } },
    { listeners },
  ));
