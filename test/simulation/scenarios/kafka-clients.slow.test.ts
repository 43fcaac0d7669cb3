/** Kafka clients on the simulated network. `TEST_THOROUGH=1` tries more seeds. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { Machine } from "../../../src/testing/kernel/machine.ts";
import { KafkaWorkload } from "../../support/kafka-workload.ts";
import { numbers, Scenario, SECOND_MS } from "./scenario.ts";

const SEEDS = numbers(process.env["TEST_THOROUGH"] === "1" ? 20 : 1).map((at) => at + 1);
const CLIENT = "kafka-client";
const HOSTS = ["b1", "b2", "b3"];
const FAULTS = ["lose responses", "kill", "cut off", "stop", "lose power"] as const;
type Fault = (typeof FAULTS)[number];

/** Hits the leader of the first partition while requests are on their way, and repairs the fault after some seconds. */
async function suffer(scenario: Scenario, fault: Fault): Promise<void> {
  const { faults } = scenario.network;
  const random = scenario.world.random("faults");
  await scenario.until(() => scenario.leader);
  const broker = scenario.leader ?? assert.fail();
  const { name } = broker.machine;
  if (fault === "lose responses") faults.loseResponses([name], [CLIENT]);
  else if (fault === "cut off") faults.isolate(name, HOSTS);
  else if (fault === "stop") broker.stop();
  else if (fault === "kill") broker.process?.dieAtEffect(1 + random.below(40));
  else broker.process?.die("power");
  await scenario.sleep(random.between(3, 5) * SECOND_MS);
  faults.heal();
  broker.start();
  await scenario.sleep(2 * SECOND_MS);
}

/** Returns the hash of the run. */
async function run(seed: number, faults: readonly Fault[]): Promise<string> {
  let hash = "";
  const script: Parameters<typeof Scenario.run>[0] = async (scenario, { topic }) => {
    const process = new Machine({ world: scenario.world, name: CLIENT }).start();
    const access = {
      brokers: HOSTS.map((host) => `${host}:9092`),
      clock: process.clock,
      connectSocket: scenario.network.portsOf(process).connectSocket,
    };
    const workloads = [0, 1].map((partition) => new KafkaWorkload(access, { topic: topic.name, partition }));
    let isOver = false;
    const repeat = async (step: () => Promise<void>, pauseMs: number): Promise<void> => {
      for (; !isOver; await scenario.sleep(pauseMs)) await step();
    };
    const suffering = async (): Promise<void> => {
      for (const fault of faults) {
        const before = workloads.map(({ sent }) => sent);
        await scenario.until(() => workloads.every(({ sent }, at) => sent > (before[at] ?? 0)));
        await suffer(scenario, fault);
      }
      isOver = true;
    };
    await Promise.all([
      suffering(),
      ...workloads.flatMap((each) => [repeat(() => each.produce(), 400), repeat(() => each.consume(), 1_500)]),
    ]);
    assert.ok(workloads[0]?.repeats, "the faults have made the producer repeat batches");
    for (const workload of workloads) await workload.verify();
    hash = scenario.world.trace.hash;
  };
  await Scenario.run(script, { partitions: 2 }, { seed, listeners: ["kafka"], keepsGroups: true });
  return hash;
}

for (const seed of SEEDS) {
  test(`seed ${seed}: no record or offset that a Kafka client has seen acknowledged is lost, doubled or reordered by faults`, async () => {
    await run(seed, FAULTS);
  });
}

test("a seed repeats a run with Kafka clients exactly", async () => {
  assert.equal(await run(1, ["lose responses"]), await run(1, ["lose responses"]));
});
