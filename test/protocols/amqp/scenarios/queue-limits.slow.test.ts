import assert from "node:assert/strict";
import { test } from "node:test";
import { KIB, MIB } from "../../../../src/base/limits.ts";
import type { Published } from "../../../../src/protocols/amqp/service/amqp-queue.ts";
import type { SimBroker } from "../../../simulation/run/sim-broker.ts";
import { atEveryStep } from "../../../simulation/scenarios/every-step.ts";
import { MINUTE_MS, numbers, Scenario, SECOND_MS } from "../../../simulation/scenarios/scenario.ts";
import { call, ScenarioQueue, valuesOf } from "./stored-queue-support.ts";

const into = (queue: string) => ({ "x-dead-letter-exchange": "", "x-dead-letter-routing-key": queue });

const messageOf = (value: number, bytes = 0): Published => ({
  message: { exchange: "", routingKey: "", properties: {}, body: Buffer.from(String(value).padEnd(bytes)) },
  delayMs: 0,
});

/** Declares queues until one has the wanted leader. */
async function declareOn(
  scenario: Scenario,
  leader: SimBroker,
  prefix: string,
  options: object,
): Promise<{ queue: ScenarioQueue; name: string }> {
  for (const name of numbers(6).map((at) => `${prefix}-${at}`)) {
    const queue = await ScenarioQueue.declare(scenario, name, options);
    if (queue.leader === leader) return { queue, name };
  }
  return assert.fail("each broker gets to lead a queue");
}

for (const victim of ["leader", "accepting broker"] as const) {
  const role = victim === "leader" ? "source" : "target";
  test(`no dead letter is lost if the leader of its ${role} dies at any step`, () =>
    atEveryStep(
      { action: "kill", victim, stride: 12, repairAfterMs: SECOND_MS },
      async ({ scenario, leader, accepting, underFault }) => {
        const target = await declareOn(scenario, accepting, "target", {});
        const { queue } = await declareOn(scenario, leader, "source", {
          ...into(target.name),
          "x-message-ttl": 100,
          "x-max-length": 2,
        });
        await queue.publish(numbers(4));
        await underFault(() => scenario.sleep(200));
        await scenario.sleep(5 * SECOND_MS);
        assert.deepEqual([...new Set(valuesOf(await target.queue.getAll()))], numbers(4));
        assert.deepEqual(await queue.getAll(), []);
      },
    ));
}

test("an acknowledgement covers no refused message, at whichever step the leader dies", () =>
  atEveryStep(
    { action: "kill", victim: "leader", stride: 4, repairAfterMs: SECOND_MS },
    async ({ scenario, leader, accepting, underFault }) => {
      const { queue } = await declareOn(scenario, leader, "full", {
        "x-max-length": 4,
        "x-overflow": "reject-publish",
      });
      await queue.publish([0], { through: accepting });
      const publish = async (values: number[]): Promise<number[]> => {
        const refusals = await queue.on(accepting).publish(
          values.map((value) => messageOf(value)),
          call,
        );
        return values.filter((_, position) => !refusals.has(position));
      };
      const confirmed = await underFault(() => Promise.all([publish([1, 2]), publish([3, 4]), publish([5])]));
      await scenario.sleep(3 * SECOND_MS);
      // A batch whose refusal was lost is in doubt, so all its messages are refused.
      const stored = valuesOf(await queue.getAll(accepting));
      assert.deepEqual(stored, [0, ...confirmed.flat()]);
      assert.ok(stored.length === 1 || stored.length === 4, `the queue has ${stored}`);
    },
  ));

test("a queue frees its disks, first behind a held message and then completely", () =>
  Scenario.run(async (scenario) => {
    const queue = await ScenarioQueue.declare(scenario, "work");
    const id =
      queue.leader?.routing?.view.partition({ topic: "work", partition: 0 })?.replicaSetId ??
      assert.fail("the queue has a topic");
    const largest = (): number =>
      Math.max(...scenario.brokers.map(({ replicas }) => replicas?.get(id)?.log.bytes ?? 0));
    await queue.publish([0]);
    const holder = await queue.consume(queue.leader as SimBroker, { prefetch: 1 });
    await queue.on().publish([messageOf(1, 200 * KIB)], call);
    await scenario.until(() => holder.seen.length === 1);
    await holder.subscription.cancel();
    const second = await queue.consume(queue.leader as SimBroker, { prefetch: 1 });
    await scenario.until(() => second.seen.length === 1);
    await queue.consume(queue.leader as SimBroker, { handle: () => Promise.resolve("ack") });
    for (const value of numbers(36)) await queue.on().publish([messageOf(value, MIB / 2)], call);
    assert.ok(largest() > 18 * MIB);
    await scenario.until(() => largest() < MIB, 2 * MINUTE_MS);
    await scenario.sleep(MINUTE_MS);
    await holder.settle("ack");
    await second.settle("ack");
    await scenario.until(() => largest() < 4 * KIB, 2 * MINUTE_MS);
  }));

test("the batches of Quire's client wait for room in a full queue, and keep their order", () =>
  Scenario.run(async (scenario, { quire }) => {
    const queue = await ScenarioQueue.declare(scenario, "full", { "x-max-length": 8, "x-overflow": "reject-publish" });
    await queue.publish(numbers(8));
    const sent: Promise<unknown>[] = [];
    for (const value of numbers(12).slice(8)) {
      sent.push(quire.topic<number>("full").send(value));
      await scenario.sleep(20);
    }
    await scenario.sleep(SECOND_MS);
    assert.equal((await queue.on().count(call)).ready, 8);
    const consumer = await queue.consume(queue.leader as SimBroker, {
      prefetch: 1,
      handle: () => scenario.sleep(50).then(() => "ack"),
    });
    await Promise.all(sent);
    await scenario.sleep(SECOND_MS);
    assert.deepEqual(consumer.values, numbers(12));
  }));
