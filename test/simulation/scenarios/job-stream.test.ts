import assert from "node:assert/strict";
import { test } from "node:test";
import { OUTCOMES } from "../../../src/wire/messages/queue-messages.ts";
import type { SimBroker } from "../run/sim-broker.ts";
import { assertBetween, GROUP, hang, numbers, Scenario, type ScenarioClient, SECOND_MS } from "./scenario.ts";
import { StreamWorker } from "./stream-worker.ts";

const THREE = { partitions: 3 };

/** Makes broker N the leader of partition N - 1. */
async function spreadLeaders(scenario: Scenario, { topic }: ScenarioClient): Promise<SimBroker[]> {
  for (const partition of numbers(3)) await topic.transferLeader(partition, partition + 1);
  await scenario.sleep(SECOND_MS);
  return [...scenario.brokers];
}

const follower = (scenario: Scenario): SimBroker =>
  scenario.brokers.find((broker) => broker !== scenario.leader) as SimBroker;

test("a worker with room for one job gets the jobs of all leaders, the most urgent first, and new ones at once", () =>
  Scenario.run(async (scenario, client) => {
    const [first] = (await spreadLeaders(scenario, client)) as [SimBroker];
    await (await client.topic.work(GROUP, () => {}, { strict: true })).close();
    for (const priority of [1, 2, 3, 4, 5, 6])
      await client.topic.send(priority, { partition: (priority + 2) % 3, priority });
    const worker = new StreamWorker(scenario, client, first, { maxJobs: 1 });
    await scenario.until(() => worker.verdicts.length === 6, SECOND_MS);
    assert.deepEqual(worker.values, [6, 5, 4, 3, 2, 1]);

    for (const partition of [1, 2, 0, 2, 1]) {
      await client.topic.send(0, { partition });
      await scenario.sleep(50);
      assert.equal(worker.runs.at(-1)?.job.partition, partition);
    }
    assert.equal(worker.runningMax, 1);
  }, THREE));

test("jobs that arrive at all leaders at once never need to be released, even if their leases wait for a commit", () =>
  Scenario.run(async (scenario, client) => {
    const brokers = await spreadLeaders(scenario, client);
    await (await client.topic.work(GROUP, () => {}, { strict: true })).close();
    const worker = new StreamWorker(scenario, client, brokers[0] as SimBroker, {
      maxJobs: 1,
      run: () => scenario.sleep(20),
    });
    let starts = 0;
    const events = await client.queue.events();
    void (async () => {
      for await (const { kind } of events) if (kind === "started") starts += 1;
    })();

    for (const round of numbers(12)) {
      await scenario.sleep(200);
      await Promise.all(numbers(3).map((partition) => client.topic.send(round, { partition })));
    }
    await scenario.sleep(SECOND_MS);

    assert.deepEqual([worker.runs.length, starts], [36, 36]);
  }, THREE));

test("a worker keeps its job for many times its lease and through a failover, without sending anything", () =>
  Scenario.run(async (scenario, client) => {
    await client.topic.send(1);
    const worker = new StreamWorker(scenario, client, follower(scenario), {
      maxJobs: 2,
      leaseMs: 2_000,
      run: () => scenario.sleep(12 * SECOND_MS),
    });
    await scenario.sleep(5 * SECOND_MS);

    await scenario.failOver();
    await scenario.until(() => worker.verdicts.length > 0);

    const { values, verdicts, lostTokens, ends } = worker;
    assert.deepEqual(
      { values, verdicts, lostTokens, ends },
      { values: [1], verdicts: ["ok"], lostTokens: [], ends: [] },
    );
  }));

test("the jobs of a worker whose broker dies run elsewhere when their lease ends, and the attempt counts", () =>
  Scenario.run(async (scenario, client) => {
    await client.topic.send(1);
    const [accepting, leader] = [follower(scenario), scenario.leader as SimBroker];
    const stranded = new StreamWorker(scenario, client, accepting, { maxJobs: 1, leaseMs: 3_000, run: hang });
    await scenario.until(() => stranded.runs.length === 1);
    const other = new StreamWorker(scenario, client, leader, { maxJobs: 1 });

    accepting.process?.die();
    const killedMs = scenario.world.nowMs;
    await scenario.until(() => other.runs.length === 1);

    assert.equal(other.runs[0]?.job.attempt, 2);
    assertBetween(other.runs[0].startMs - killedMs, 2_000, 3_500);
  }));

test("a broker that is cut off sends its worker away in time to keep its job", () =>
  Scenario.run(async (scenario, client) => {
    await client.topic.send(1);
    const accepting = follower(scenario);
    const worker = new StreamWorker(scenario, client, accepting, {
      maxJobs: 1,
      leaseMs: 20_000,
      workerId: "w",
      run: () => scenario.sleep(30 * SECOND_MS),
    });
    await scenario.sleep(SECOND_MS);

    const others = scenario.brokers.filter((broker) => broker !== accepting).map(({ machine }) => machine.name);
    scenario.network.faults.isolate(accepting.machine.name, others);
    await scenario.until(() => worker.verdicts.length > 0);

    assert.deepEqual([worker.values, worker.verdicts, worker.ends], [[1], ["ok"], ["NOT_READY"]]);
  }));

test("a worker is notified of a cancelled job, and leaving returns its other jobs without counting an attempt", () =>
  Scenario.run(async (scenario, client) => {
    const { partition, offset } = await client.topic.send(1);
    await client.topic.send(2);
    const worker = new StreamWorker(scenario, client, follower(scenario), { maxJobs: 2, run: hang });
    await scenario.sleep(SECOND_MS);
    await client.queue.cancel({ partition, offset });
    await scenario.until(() => worker.cancelledTokens.length > 0);
    assert.deepEqual(worker.cancelledTokens, [worker.runs[0]?.job.token]);

    worker.send({ leave: true });
    const other = new StreamWorker(scenario, client, follower(scenario), { maxJobs: 2 });
    await scenario.sleep(SECOND_MS);

    assert.deepEqual([worker.ends, other.values, other.runs[0]?.job.attempt], [["ok"], [2], 1]);
  }));

for (const way of ["its leader", "another broker"]) {
  test(`a worker at ${way} is asked to return a replaced or postponed job`, () =>
    Scenario.run(async (scenario, client) => {
      const { topic, queue } = client;
      for (const value of [1, 2]) await topic.send(value, { jobId: `j${value}` });
      const through = way === "its leader" ? (scenario.leader as SimBroker) : follower(scenario);
      const worker = new StreamWorker(scenario, client, through, { maxJobs: 2, run: hang });
      const release = async (count: number): Promise<void> => {
        await scenario.until(() => worker.askedBackTokens.length === count);
        worker.send({
          results: [{ token: worker.askedBackTokens.at(-1) ?? "", outcome: OUTCOMES.indexOf("release") }],
        });
      };
      await scenario.until(() => worker.runs.length === 2);
      await topic.send(3, { jobId: "j1", replace: true, delayMs: 60 * SECOND_MS });
      await release(1);
      const [isMoved] = await Promise.all([queue.reschedule("j2", { delayMs: 60 * SECOND_MS }), release(2)]);
      await scenario.sleep(SECOND_MS);

      const { delayed, running, waiting } = await queue.describe();
      assert.deepEqual(
        [isMoved, worker.values, worker.cancelledTokens, delayed, running + waiting],
        [true, [1, 2], [], 2, 0],
      );
    }));
}

test("a second stream with a worker's id ends the first, and so does the deletion of the group", () =>
  Scenario.run(async (scenario, client) => {
    const [first, second] = scenario.brokers as [SimBroker, SimBroker];
    const earlier = new StreamWorker(scenario, client, first, { maxJobs: 1, workerId: "w" });
    await scenario.sleep(SECOND_MS);
    const later = new StreamWorker(scenario, client, second, { maxJobs: 1, workerId: "w" });
    await scenario.sleep(SECOND_MS);
    assert.deepEqual([earlier.ends, later.ends], [["MEMBER_FENCED"], []]);

    await client.queue.delete();
    await scenario.sleep(SECOND_MS);

    assert.deepEqual(later.ends, ["GROUP_NOT_FOUND"]);
  }));
