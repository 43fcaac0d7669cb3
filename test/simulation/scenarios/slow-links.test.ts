import { test } from "node:test";
import { silentLogger } from "../../../src/base/ports.ts";
import { GROUP, MINUTE_MS, numbers, Scenario } from "./scenario.ts";

/** Slows the links between a machine and all brokers to 100 kB/s, with round trips of 300 ms. */
function slowDown({ brokers, network }: Scenario, machine: string): void {
  for (const broker of brokers) {
    const other = broker.process?.machine.name ?? "";
    if (other === machine) continue;
    for (const link of [network.link(machine, other), network.link(other, machine)]) {
      link.bytesPerMs = 100;
      link.extraDelayMs = 150;
    }
  }
}

const LARGE = { headers: { filling: "x".repeat(900_000) } };

test("a follower behind a slow link catches up with large records", () =>
  Scenario.run(async (scenario, { topic }) => {
    await topic.send(0);
    const follower = scenario.brokers.find((broker) => broker !== scenario.leader && broker !== scenario.controller);
    slowDown(scenario, follower?.process?.machine.name ?? "");

    for (const value of numbers(5)) await topic.send(value, LARGE);

    await scenario.until(() => [...(follower?.replicas?.all() ?? [])].at(-1)?.highWatermark === 6, 2 * MINUTE_MS);
  }));

test("a producer sends a record that takes longer than the keepalive timeout", () =>
  Scenario.run(async (scenario) => {
    const distant = await scenario.connect();
    slowDown(scenario, distant.process.machine.name);

    await distant.topic.send(0, LARGE);
  }));

test("a consumer receives records that take longer than the keepalive timeout and silenceMs", () =>
  Scenario.run(async (scenario, { topic }) => {
    for (const value of numbers(3)) await topic.send(value, LARGE);
    const distant = await scenario.connect({ silenceMs: 7_000 });
    slowDown(scenario, distant.process.machine.name);

    const consumer = await distant.topic.consume(GROUP, () => {});

    await scenario.until(() => consumer.assignment()[0]?.committed === 3, 3 * MINUTE_MS);
  }));

test("a worker gets its jobs although all that fit into its slots take longer than a lease", () =>
  Scenario.run(async (scenario, { topic }) => {
    await Promise.all(numbers(300).map((value) => topic.send(value, { headers: { filling: "x".repeat(5_000) } })));
    const distant = await scenario.connect();
    slowDown(scenario, distant.process.machine.name);

    const worker = await distant.topic.work(GROUP, () => {}, { concurrency: 300, leaseMs: 2_000 });

    await scenario.until(() => worker.results.accepted === 300);
  }));

test("a worker gets a job that takes longer than silenceMs, and warns if it takes longer than a lease", () =>
  Scenario.run(async (scenario, { topic }) => {
    await topic.send(0, LARGE);
    const warnings: string[] = [];
    const distant = await scenario.connect({
      silenceMs: 6_000,
      logger: { ...silentLogger, warn: (_, message) => warnings.push(message) },
    });
    slowDown(scenario, distant.process.machine.name);

    const hasty = await distant.topic.work(GROUP, () => {}, { leaseMs: 5_000 });
    await scenario.until(
      () => warnings.some((warning) => warning.includes("do not arrive within leaseMs")),
      2 * MINUTE_MS,
    );
    await hasty.close();
    const patient = await distant.topic.work(GROUP, () => {}, { leaseMs: 30_000 });

    await scenario.until(() => patient.results.accepted === 1);
  }));
