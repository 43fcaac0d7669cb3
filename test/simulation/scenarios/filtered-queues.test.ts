import assert from "node:assert/strict";
import { test } from "node:test";
import { PartitionState } from "../../../src/core/broker/partition/partition-state.ts";
import { QueueState } from "../../../src/core/broker/queues/state/queue-state.ts";
import type { Replica } from "../../../src/core/replica/replica-ports.ts";
import { callUnary } from "../../../src/wire/call.ts";
import { queueService } from "../../../src/wire/services.ts";
import type { SimBroker } from "../run/sim-broker.ts";
import { assertBetween, GROUP, numbers, Scenario, SECOND_MS } from "./scenario.ts";

const EU = { key: "eu" };
const US = { key: "us" };

const ledReplica = ({ leader }: Scenario): Replica =>
  [...(leader?.replicas?.all() ?? [])].find(({ machine }) => machine instanceof PartitionState) ??
  assert.fail("the partition has a leader");

const groupIn = (scenario: Scenario) =>
  (ledReplica(scenario).machine as PartitionState).stateOf(QueueState).groups.get(1) ??
  assert.fail("the group has begun");

test("a backlog is filtered in few entries, an idle group writes none, and the next leader continues where the former one has stopped", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    const sendBacklog = () => topic.sendAll(numbers(10_000), { key: (value) => (value % 1_000 === 0 ? "eu" : "us") });
    const untilSkipped = (count: number) =>
      scenario.until(async () => (await queue.describe()).totals.skipped === count);
    await sendBacklog();
    const indexBefore = ledReplica(scenario).appliedIndex;
    await queue.create({ filter: EU });
    await untilSkipped(9_990);
    await topic.sendAll(numbers(5), { key: () => "eu" });
    await scenario.sleep(20 * SECOND_MS);
    assertBetween(ledReplica(scenario).appliedIndex - indexBefore, 4, 8);
    assert.equal(groupIn(scenario).filteredTo, 10_005);
    await sendBacklog();
    await scenario.failOver();
    await untilSkipped(19_980);
    assert.equal((await queue.describe()).waiting, 25);
  }));

test("a change of the filter is acknowledged only when the leader has it, however far its cluster metadata lags", () =>
  Scenario.run(async (scenario, { topic, queue, process }) => {
    const { controller } = scenario;
    const [current, lagging] = scenario.brokers.filter((broker) => broker !== controller) as [SimBroker, SimBroker];
    await topic.transferLeader(0, lagging.nodeId);
    await queue.create({ filter: EU });
    scenario.network.link(controller?.machine.name ?? "", lagging.machine.name).block("all");
    scenario.world.after(3 * SECOND_MS, "repair", () =>
      scenario.network.link(controller?.machine.name ?? "", lagging.machine.name).unblock(),
    );
    const channel = scenario.network.portsOf(process).dial(current.address, {});
    const request = { topic: topic.name, group: GROUP, mustExist: true, settings: { filter: US } };
    await scenario.until(() => callUnary(channel, queueService.ConfigureQueue, request).catch(() => undefined));
    assert.equal(groupIn(scenario).filterVersion, 1);
  }));

test("a job that was next in line under the former filter does not begin before the new one has examined it", () =>
  Scenario.run(async (scenario, { topic, queue, process }) => {
    const values: number[] = [];
    await topic.work(GROUP, (value) => void values.push(value), { filter: EU });
    await queue.pause();
    await topic.sendAll(numbers(600), { key: () => "eu", job: (value) => (value === 599 ? { priority: 9 } : {}) });
    await scenario.sleep(SECOND_MS);
    const channel = scenario.network.portsOf(process).dial(scenario.brokers[0]?.address ?? "", {});
    await callUnary(channel, queueService.ConfigureQueue, {
      topic: topic.name,
      group: GROUP,
      mustExist: true,
      settings: { filter: US, paused: false },
    });
    await scenario.sleep(SECOND_MS);
    assert.deepEqual([values, (await queue.describe()).totals.skipped], [[], 600]);
  }));

test("a leader whose cluster metadata lacks the newest filter skips nothing", () =>
  Scenario.run(async (scenario, { topic, queue }) => {
    await queue.create({ filter: EU });
    // As if the former leader had applied a change that the metadata of all others lacks.
    for (const replica of scenario.brokers.flatMap(({ replicas }) => [...(replicas?.all() ?? [])])) {
      if (!(replica.machine instanceof PartitionState)) continue;
      const { groups } = replica.machine.stateOf(QueueState);
      await scenario.until(() => groups.has(1));
      Object.assign(groups.get(1) ?? {}, { filterVersion: 1 });
    }
    await topic.transferLeader(0, ((scenario.leader?.nodeId ?? 0) % 3) + 1);
    const values: number[] = [];
    await topic.work(GROUP, (value) => void values.push(value));
    await topic.sendAll([0, 1], { key: (value) => (value === 0 ? "eu" : "us") });
    await scenario.sleep(3 * SECOND_MS);
    assert.deepEqual([values, (await queue.describe()).unfiltered], [[], 2]);
    await queue.update({ filter: US });
    await scenario.until(() => values.length > 0);
    assert.deepEqual(values, [1]);
  }));

test("a program with generated stubs names a filter, and Take returns only what matches", () =>
  Scenario.run(async (scenario, { topic, process }) => {
    const channel = scenario.network.portsOf(process).dial(scenario.brokers[0]?.address ?? "", {});
    const name = { topic: topic.name, group: GROUP };
    const configure = (filter: object) =>
      callUnary(channel, queueService.ConfigureQueue, { ...name, settings: { filter } });
    await assert.rejects(configure({ where: "amount >" }), {
      reason: "INVALID_FIELD",
      message: /^settings.filter.where/,
    });
    assert.equal((await configure(US)).queue?.settings?.filter?.key, "us");
    await topic.sendAll([0, 1, 2], { key: (value) => (value === 1 ? "us" : "eu") });
    const { jobs } = await callUnary(channel, queueService.Take, { ...name, maxJobs: 10, maxWaitMs: SECOND_MS });
    assert.deepEqual(
      jobs.map(({ offset }) => offset),
      [1],
    );
  }));
