import assert from "node:assert/strict";
import { test } from "node:test";
import { callUnary } from "../../../src/wire/call.ts";
import { produceService, transactionService } from "../../../src/wire/services.ts";
import type { SimBroker } from "../run/sim-broker.ts";
import { FollowProgram } from "./follow-program.ts";
import { MINUTE_MS, numbers, Scenario, SECOND_MS } from "./scenario.ts";

const FROM_EARLIEST = { start: { position: "named", named: 1 } } as const;

async function roles(scenario: Scenario): Promise<{ leader: SimBroker; accepting: SimBroker }> {
  await scenario.until(() => scenario.leader);
  const { leader, brokers } = scenario;
  const accepting = brokers.find((broker) => broker !== leader);
  assert.ok(leader !== undefined && accepting !== undefined);
  return { leader, accepting };
}

test("a stream continues while its leader is frozen, and when it thaws", () =>
  Scenario.run(async (scenario, { topic }) => {
    const { leader, accepting } = await roles(scenario);
    const program = new FollowProgram(scenario, accepting, FROM_EARLIEST);
    await topic.send(0);
    await scenario.until(() => program.records.length === 1);
    leader.process?.pause();
    await topic.send(1);
    await scenario.until(() => program.records.length === 2, SECOND_MS);
    leader.process?.resume();
    await topic.send(2);
    await scenario.sleep(5 * SECOND_MS);
    assert.deepEqual([program.values, program.streams], [numbers(3), 1]);
  }));

test("a stream continues after the connections between its broker and the leader are reset", () =>
  Scenario.run(async (scenario, { topic }) => {
    const { leader, accepting } = await roles(scenario);
    const program = new FollowProgram(scenario, accepting, FROM_EARLIEST);
    for (const value of numbers(3)) {
      await topic.send(value);
      await scenario.until(() => program.records.length > value);
      scenario.network.resetConnections(leader.machine.name, accepting.machine.name);
    }
    assert.deepEqual([program.values, program.streams], [numbers(3), 1]);
  }));

test("a broker that stays cut off sends its clients to another one, even if it was the leader", () =>
  Scenario.run(async (scenario, { topic }) => {
    const { leader } = await roles(scenario);
    const program = new FollowProgram(scenario, leader, FROM_EARLIEST);
    await topic.send(0);
    await scenario.sleep(MINUTE_MS);
    const others = scenario.brokers.filter((broker) => broker !== leader).map(({ machine }) => machine.name);
    scenario.network.faults.isolate(leader.machine.name, others);
    await scenario.sleep(30 * SECOND_MS);
    await topic.send(1);
    await scenario.until(() => program.records.length === 2, SECOND_MS);
    assert.deepEqual([program.values, program.streams], [numbers(2), 2]);
  }));

test("a stream passes aborted records and tells the offset after them, unless it asks for them", () =>
  Scenario.run(async (scenario, { topic, process }) => {
    const { accepting } = await roles(scenario);
    const committed = new FollowProgram(scenario, accepting, FROM_EARLIEST);
    const all = new FollowProgram(scenario, accepting, { ...FROM_EARLIEST, uncommitted: true }, "uncommitted");
    await topic.send(0);
    const channel = scenario.network.portsOf(process).dial(accepting.address, {});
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
    await scenario.until(() => all.records.length === 2);
    await callUnary(channel, transactionService.EndTransaction, {
      producerId,
      commit: false,
      participants: [participant],
    });
    await scenario.until(() => committed.offsets[0] === 2, SECOND_MS);
    await topic.send(2);
    await scenario.sleep(SECOND_MS);
    assert.deepEqual(committed.values, [0, 2]);
    assert.deepEqual(all.values, [0, 1, 2]);
  }));

test("a stream passes the gaps of a compacted topic", () =>
  Scenario.run(
    async (scenario, { topic }) => {
      const { accepting } = await roles(scenario);
      for (const [value, key] of ["kept", "replaced", "replaced", "other"].entries()) await topic.send(value, { key });
      await scenario.sleep(2 * MINUTE_MS);
      await topic.send(4, { key: "last" });
      await scenario.sleep(2 * MINUTE_MS);
      const program = new FollowProgram(scenario, accepting, FROM_EARLIEST);
      await scenario.until(() => program.offsets[0] === 5);
      assert.deepEqual(program.values, [0, 2, 3, 4]);
      for (const { offset, value } of program.records) assert.equal(offset, value);
    },
    { settings: { cleanup: "compact", compactionLagMs: 0, segmentAgeMs: MINUTE_MS } },
  ));
